/* Support for sanitizers. WITH_ASAN and WITH_TSAN are 0 or 1. */
#pragma once

#define WITH_ASAN __has_feature(address_sanitizer)
#define WITH_TSAN __has_feature(thread_sanitizer)

/* These declare that an uninstrumented library passes an object from one thread to another. */
#if WITH_TSAN
#	include <sanitizer/tsan_interface.h>
#	define TSAN_RELEASE(object) __tsan_release(object)
#	define TSAN_ACQUIRE(object) __tsan_acquire(object)
#else
#	define TSAN_RELEASE(object) ((void)0)
#	define TSAN_ACQUIRE(object) ((void)0)
#endif
