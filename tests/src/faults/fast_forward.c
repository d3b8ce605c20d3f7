/* Moves all clocks of a process forward, as if it had been paused. It is preloaded into nodes.
 *
 * FAST_FORWARD_FILE names a file that the test and its nodes share, so that they all jump at the same moment. It is an
 * array of `struct jump`. The kernel's clocks do not move, so absolute deadlines are converted back to them. A file's
 * modification time is reported as the shifted time at which it was written, so files age too.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

/* Declares `next`, the C library's version of the function. */
#define NEXT(name) \
    static _Atomic(__typeof__(&name)) found; \
    __typeof__(&name) next = found; \
    if (!next) found = next = dlsym(RTLD_NEXT, #name)

/* The mapping reaches far beyond the end of the file, which grows with each jump. */
#define MAPPED_BYTES (1L << 30)

/* The first entry stands for the time before any jump. */
static struct jump {
    /* The real time of the jump, and how far the clocks are ahead after it. */
    int64_t at_ms, ahead_secs;
    /* This is written after the next entry, and is a single byte, so that no reader sees half of a jump. */
    _Atomic uint8_t has_next;
} *jumps;

__attribute__((constructor)) static void map_file(void) {
    int fd = open(getenv("FAST_FORWARD_FILE"), O_RDONLY | O_CLOEXEC);
    jumps = mmap(NULL, MAPPED_BYTES, PROT_READ, MAP_SHARED, fd, 0);
    if (jumps == MAP_FAILED) abort();
    close(fd);
}

static int64_t ahead(void) {
    static _Atomic long last_seen;
    if (!jumps) return 0;
    long last = last_seen;
    while (jumps[last].has_next) last_seen = ++last;
    return jumps[last].ahead_secs;
}

static struct timespec real_deadline(const struct timespec *shifted) {
    struct timespec real = {shifted->tv_sec - ahead(), shifted->tv_nsec};
    return real.tv_sec < 0 ? (struct timespec){0, 0} : real;
}

int clock_gettime(clockid_t id, struct timespec *now) {
    NEXT(clock_gettime);
    int result = next(id, now);
    int measures_cpu = id < 0 || id == CLOCK_PROCESS_CPUTIME_ID || id == CLOCK_THREAD_CPUTIME_ID;
    if (!result && !measures_cpu) now->tv_sec += ahead();
    return result;
}

int gettimeofday(struct timeval *now, void *zone) {
    NEXT(gettimeofday);
    int result = next(now, zone);
    if (!result) now->tv_sec += ahead();
    return result;
}

time_t time(time_t *out) {
    NEXT(time);
    time_t now = next(NULL) + ahead();
    return out ? (*out = now) : now;
}

/* Rust's standard library waits through this function. */
long syscall(long number, ...) {
    NEXT(syscall);
    long args[6];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < 6; i++) args[i] = va_arg(list, long);
    va_end(list);
    struct timespec deadline;
    if (number == SYS_futex && ((int)args[1] & FUTEX_CMD_MASK) == FUTEX_WAIT_BITSET && args[3]) {
        deadline = real_deadline((const struct timespec *)args[3]);
        args[3] = (long)&deadline;
    }
    return next(number, args[0], args[1], args[2], args[3], args[4], args[5]);
}

/* RocksDB waits through these two. */
int pthread_cond_clockwait(pthread_cond_t *cond, pthread_mutex_t *mutex, clockid_t id, const struct timespec *until) {
    NEXT(pthread_cond_clockwait);
    struct timespec deadline = real_deadline(until);
    return next(cond, mutex, id, &deadline);
}

int pthread_cond_timedwait(pthread_cond_t *cond, pthread_mutex_t *mutex, const struct timespec *until) {
    return pthread_cond_clockwait(cond, mutex, CLOCK_REALTIME, until);
}

int statx(int directory, const char *path, int flags, unsigned mask, struct statx *file) {
    NEXT(statx);
    int result = next(directory, path, flags, mask, file);
    if (result || !jumps) return result;
    int64_t written_ms = file->stx_mtime.tv_sec * 1000 + file->stx_mtime.tv_nsec / 1000000;
    struct jump *jump = jumps;
    while (jump->has_next && jump[1].at_ms <= written_ms) jump++;
    file->stx_mtime.tv_sec += jump->ahead_secs;
    return 0;
}
