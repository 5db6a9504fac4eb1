# Copies packhouse-metadb to /relay for the backup container, which dumps through a connection pooler with it. That
# container can have any image, so the program gets its own libraries and dynamic loader.
# shellcheck shell=sh
set -eu
program=$(command -v packhouse-metadb)
mkdir -p /relay/lib
for file in "$program" $(LD_TRACE_LOADED_OBJECTS=1 "$program" | grep -o '/[^ ]*'); do cp -fL "$file" /relay/lib; done
printf '#!/bin/sh\nexec %s --library-path /relay/lib /relay/lib/packhouse-metadb "$@"\n' /relay/lib/ld-* >/relay/run
chmod 755 /relay/run
