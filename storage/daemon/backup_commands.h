/* The subcommands that `packhouse backup` and `backup verify` run on the disks of a backup. */
#pragma once

/* Prints "GEN SHA256" for each intact chunk of a disk. Returns the exit status. */
int storage_list_chunks(int argc, char **argv);

#define COPY_DISK_SYNTAX "DIR TO PREVIOUS --owner UID [--floor SIZE]"

/* Copies the disk of a running daemon. Returns the exit status. */
int storage_copy_disk(int argc, char **argv);
