/*
 * An LD_PRELOAD library that makes Landlock appear older. LANDLOCK_VERSION is its version, or
 * the negative errno with which a kernel or a seccomp profile refuses to create a ruleset.
 * With LANDLOCK_IGNORES_RULES, no rule matches, as on 9p (landlock-lsm/linux, issue 45).
 */
#include <dlfcn.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

long syscall(long number, ...)
{
	long (*real)(long, ...) = dlsym(RTLD_NEXT, "syscall");
	const char *text = getenv("LANDLOCK_VERSION");
	long a[6], version = text != NULL ? strtol(text, NULL, 10) : -ENOSYS;
	va_list list;

	va_start(list, number);
	for (int i = 0; i < 6; i++)
		a[i] = va_arg(list, long);
	va_end(list);
	if (number == SYS_landlock_add_rule && getenv("LANDLOCK_IGNORES_RULES") != NULL)
		return 0;
	if (number != SYS_landlock_create_ruleset || (version > 0 && a[0] != 0))
		return real(number, a[0], a[1], a[2], a[3], a[4], a[5]);
	if (version > 0)
		return version;
	errno = (int)-version;
	return -1;
}
