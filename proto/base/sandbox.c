/*
 * Landlock limits which files a process can open, and keeps it from tracing or signaling
 * processes outside its sandbox. A seccomp filter denies a tool sockets, and keeps its children
 * in its process group. Neither needs privileges.
 */
#include "proto/base/sandbox.h"

#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <stdint.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* Debian 12's kernel headers end at version 2 of Landlock. */
constexpr uint64_t ACCESS_V1 = (1ULL << 13) - 1;
constexpr uint64_t ACCESS_REFER = 1ULL << 13;	 /* version 2 */
constexpr uint64_t ACCESS_TRUNCATE = 1ULL << 14; /* version 3 */
constexpr uint64_t SCOPE_SIGNAL = 1ULL << 1;	 /* version 6 */
#define ACCESS_READ                                                  \
	(LANDLOCK_ACCESS_FS_EXECUTE | LANDLOCK_ACCESS_FS_READ_FILE | \
	 LANDLOCK_ACCESS_FS_READ_DIR)
/* No symbolic links, devices or pipes, which could mislead an unconfined process. */
#define ACCESS_OWN_DIRECTORY                                                             \
	(LANDLOCK_ACCESS_FS_WRITE_FILE | ACCESS_TRUNCATE | LANDLOCK_ACCESS_FS_MAKE_REG | \
	 LANDLOCK_ACCESS_FS_MAKE_DIR | LANDLOCK_ACCESS_FS_MAKE_SOCK |                    \
	 LANDLOCK_ACCESS_FS_REMOVE_FILE | LANDLOCK_ACCESS_FS_REMOVE_DIR)
#define ACCESS_OF_FILES                                              \
	(LANDLOCK_ACCESS_FS_EXECUTE | LANDLOCK_ACCESS_FS_READ_FILE | \
	 LANDLOCK_ACCESS_FS_WRITE_FILE | ACCESS_TRUNCATE)

#if defined(__x86_64__)
#	define NATIVE_ARCH AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#	define NATIVE_ARCH AUDIT_ARCH_AARCH64
#else
#	define NATIVE_ARCH 0 /* no filter */
#endif
constexpr int X32_SYSCALLS = 0x40000000;

static const char *const SYSTEM_FILES[] = {
	"/bin",	      "/lib",	    "/lib64",		"/usr/bin",	"/usr/lib",
	"/usr/lib64", "/usr/share", "/etc/ld.so.cache", "/dev/urandom",
};
static const char *const NETWORK_FILES[] = {
	"/etc/hosts",	  "/etc/resolv.conf",  "/etc/nsswitch.conf",
	"/etc/ssl/certs", "/etc/pki/ca-trust", "/usr/local/share/ca-certificates",
};

static long landlock_version(void)
{
	return syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
}

bool sandbox_restricts_files(void)
{
	return landlock_version() > 0;
}

bool sandbox_restricts_network(void)
{
	return NATIVE_ARCH != 0 && prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, NULL) < 0 &&
	       errno == EFAULT;
}

/* A path that cannot be opened gets no rule, and so remains forbidden. */
static int allow_paths(int ruleset, const char *const *paths, size_t count, uint64_t access)
{
	int rc = 0;

	for (size_t i = 0; i < count && rc == 0; i++) {
		int fd = paths[i] != NULL ? open(paths[i], O_PATH | O_CLOEXEC) : -1;
		struct landlock_path_beneath_attr rule = {access, fd};
		struct stat st;

		if (fd < 0)
			continue;
		if (fstat(fd, &st) < 0 || !S_ISDIR(st.st_mode))
			rule.allowed_access &= ACCESS_OF_FILES;
		if (syscall(SYS_landlock_add_rule, ruleset, LANDLOCK_RULE_PATH_BENEATH, &rule,
			    0) < 0)
			rc = -errno;
		close(fd);
	}
	return rc;
}

static uint64_t supported_access(void)
{
	long version = landlock_version();

	return ACCESS_V1 | (version >= 2 ? ACCESS_REFER : 0) |
	       (version >= 3 ? ACCESS_TRUNCATE : 0);
}

/* Returns a ruleset that forbids `access` wherever no rule allows it. */
static int create_ruleset(uint64_t access)
{
	const struct {
		uint64_t files, network, scopes;
	} handled = {access, 0, landlock_version() >= 6 ? SCOPE_SIGNAL : 0};
	int ruleset = (int)syscall(SYS_landlock_create_ruleset, &handled, sizeof(handled), 0);

	return ruleset < 0 ? -errno : ruleset;
}

/* Closes the ruleset, and enforces it unless `rc` is an error. */
static int enforce_ruleset(int ruleset, uint64_t access, int rc)
{
	if (rc == 0)
		rc = allow_paths(ruleset, (const char *[]){"/dev/null"}, 1, access);
	if (rc == 0 && (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ||
			syscall(SYS_landlock_restrict_self, ruleset, 0) < 0))
		rc = -errno;
	close(ruleset);
	return rc;
}

static int restrict_files(const struct sandbox *s)
{
	uint64_t all = supported_access();
	int rc, ruleset = create_ruleset(all);

	if (ruleset < 0)
		return ruleset;
	rc = allow_paths(ruleset, SYSTEM_FILES, countof(SYSTEM_FILES), ACCESS_READ);
	if (rc == 0 && s->network)
		rc = allow_paths(ruleset, NETWORK_FILES, countof(NETWORK_FILES), ACCESS_READ);
	if (rc == 0)
		rc = allow_paths(ruleset, s->readable, countof(s->readable), ACCESS_READ);
	if (rc == 0)
		rc = allow_paths(ruleset, s->writable, countof(s->writable), all);
	return enforce_ruleset(ruleset, all, rc);
}

#define LOAD(member)  BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, member))
#define RETURN(value) BPF_STMT(BPF_RET | BPF_K, value)
#define DENY_IF(test, number) \
	BPF_JUMP(BPF_JMP | (test) | BPF_K, number, 0, 1), RETURN(SECCOMP_RET_ERRNO | EPERM)
/* Allows the call, unless its flags truncate a file without opening it for writing. */
#define CHECK_OPEN(number, flags)                                                 \
	BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 7), LOAD(args[flags]),     \
		BPF_STMT(BPF_ALU | BPF_AND | BPF_K, O_TRUNC | O_ACCMODE),         \
		DENY_IF(BPF_JEQ, O_TRUNC), DENY_IF(BPF_JEQ, O_TRUNC | O_ACCMODE), \
		RETURN(SECCOMP_RET_ALLOW)
/* Begins every filter. io_uring would bypass it. */
#define LOAD_NATIVE_CALL                                                                    \
	LOAD(arch), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, NATIVE_ARCH, 1, 0),                 \
		RETURN(SECCOMP_RET_KILL_PROCESS), LOAD(nr), DENY_IF(BPF_JGE, X32_SYSCALLS), \
		DENY_IF(BPF_JEQ, SYS_io_uring_setup)

static int install_filter(struct sock_filter *filter, unsigned short count)
{
	struct sock_fprog program = {count, filter};

	return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) < 0 ? -errno : 0;
}

static int restrict_system_calls(bool network)
{
	struct sock_filter filter[] = {
		LOAD_NATIVE_CALL,
		DENY_IF(BPF_JEQ, SYS_setsid),
		DENY_IF(BPF_JEQ, SYS_setpgid),
		DENY_IF(BPF_JEQ, SYS_socketpair), /* it can send to named Unix sockets */
		DENY_IF(BPF_JEQ, network ? X32_SYSCALLS : SYS_socket),
		RETURN(SECCOMP_RET_ALLOW),
	};

	return install_filter(filter, countof(filter));
}

/* For Landlock before Linux 6.2, as in Debian 12, which lets a process truncate any file. */
static int restrict_truncation(void)
{
	struct sock_filter filter[] = {
		LOAD_NATIVE_CALL,
		DENY_IF(BPF_JEQ, SYS_truncate),
		DENY_IF(BPF_JEQ, SYS_openat2), /* a filter cannot read its flags */
#ifdef SYS_open
		CHECK_OPEN(SYS_open, 1),
#endif
		CHECK_OPEN(SYS_openat, 2),
		RETURN(SECCOMP_RET_ALLOW),
	};

	return install_filter(filter, countof(filter));
}

int sandbox_enter(const struct sandbox *s)
{
	int rc = prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ? -errno : 0;

	if (rc == 0 && sandbox_restricts_files())
		rc = restrict_files(s);
	if (rc == 0 && sandbox_restricts_network())
		rc = restrict_system_calls(s->network);
	return rc;
}

int sandbox_restrict_writes(const char *const *directories, size_t count)
{
	uint64_t writes = supported_access() & ~ACCESS_READ;
	int rc, ruleset = create_ruleset(writes);

	if (ruleset < 0)
		return ruleset;
	rc = allow_paths(ruleset, directories, count, writes & ACCESS_OWN_DIRECTORY);
	rc = enforce_ruleset(ruleset, writes, rc);
	if (rc == 0 && !(writes & ACCESS_TRUNCATE) && sandbox_restricts_network())
		rc = restrict_truncation();
	return rc;
}
