/* Support for sanitizers. WITH_ASAN and WITH_TSAN are 0 or 1. */
#pragma once

#ifdef __has_feature
#	define HAS_FEATURE(name) __has_feature(name)
#else
#	define HAS_FEATURE(name) 0
#endif

#if defined(__SANITIZE_ADDRESS__) || HAS_FEATURE(address_sanitizer)
#	define WITH_ASAN 1
#else
#	define WITH_ASAN 0
#endif

#if defined(__SANITIZE_THREAD__) || HAS_FEATURE(thread_sanitizer)
#	define WITH_TSAN 1
#else
#	define WITH_TSAN 0
#endif

/* These declare that an uninstrumented library passes an object from one thread to another. */
#if WITH_TSAN
#	include <sanitizer/tsan_interface.h>
#	define TSAN_RELEASE(object) __tsan_release(object)
#	define TSAN_ACQUIRE(object) __tsan_acquire(object)
#else
#	define TSAN_RELEASE(object) ((void)0)
#	define TSAN_ACQUIRE(object) ((void)0)
#endif
