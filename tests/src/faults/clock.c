/* A wall clock that is off. It is preloaded into a node.
 *
 * CLOCK_FILE names a file with up to three numbers, which is read again every 50 ms: how many milliseconds the wall
 * clock is ahead, how many of those the machine has slept, and whether the kernel calls the clock synchronised.
 *
 * CLOCK_MONOTONIC never moves, as on a real machine that sleeps or whose clock is set.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/time.h>
#include <sys/timex.h>
#include <time.h>
#include <unistd.h>

static atomic_long off_ms, slept_ms, is_synchronised, looked;
/* Keeps a reader from seeing the jump of the wall clock without the sleep that explains it. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;

static int real(clockid_t id, struct timespec *at) {
    static _Atomic(int (*)(clockid_t, struct timespec *)) found;
    int (*next)(clockid_t, struct timespec *) = found;
    if (!next) found = next = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    return next(id, at);
}

static long off(void) {
    struct timespec now;
    const char *file = getenv("CLOCK_FILE");
    if (!file || real(CLOCK_MONOTONIC, &now)) return 0;
    long ms = now.tv_sec * 1000 + now.tv_nsec / 1000000 + 1;
    if (ms - atomic_load(&looked) > 50 || !atomic_load(&looked)) {
        char text[64] = {0};
        atomic_store(&looked, ms);
        int fd = open(file, O_RDONLY | O_CLOEXEC);
        if (fd >= 0) {
            if (read(fd, text, sizeof text - 1) > 0) {
                char *rest;
                long ahead = strtol(text, &rest, 10);
                pthread_mutex_lock(&lock);
                off_ms = ahead;
                slept_ms = strtol(rest, &rest, 10);
                is_synchronised = strtol(rest, &rest, 10);
                pthread_mutex_unlock(&lock);
            }
            close(fd);
        }
    }
    return atomic_load(&off_ms);
}

int clock_gettime(clockid_t id, struct timespec *at) {
    int said = real(id, at);
    if (said || (id != CLOCK_REALTIME && id != CLOCK_REALTIME_COARSE && id != CLOCK_BOOTTIME)) return said;
    long ms = off();
    if (id == CLOCK_BOOTTIME) {
        pthread_mutex_lock(&lock);
        ms = slept_ms;
        pthread_mutex_unlock(&lock);
    }
    at->tv_sec += ms / 1000;
    at->tv_nsec += ms % 1000 * 1000000;
    if (at->tv_nsec >= 1000000000) at->tv_sec++, at->tv_nsec -= 1000000000;
    if (at->tv_nsec < 0) at->tv_sec--, at->tv_nsec += 1000000000;
    return 0;
}

int adjtimex(struct timex *state) {
    (void)state;
    return is_synchronised ? TIME_OK : TIME_ERROR;
}
