/*
 * Preloaded into a broker (LD_PRELOAD), so that a test can do to it what a disk and a clock do:
 *
 * - notes the durable length of each file, so that a power loss can cut the file to it. A sync is a
 *   call of fsync or fdatasync, or a write to a file that was opened with O_DSYNC or O_SYNC;
 * - lets syncs fail with EIO, as a dying disk does;
 * - lets them take longer;
 * - moves the wall clock;
 * - lowers the limit of open file descriptors, which nobody but the process itself (or a host's
 *   privileged user) may do.
 *
 * It is told what to do by a page of memory that it shares with the test: the file `control` in the
 * directory that CHAOS_DIR names. What it notes goes to the file `synced` beside it, in records of 32
 * bytes, appended by one write each, so that the note outlives a process that is killed.
 *
 * Limits: writes through a mapping or io_uring are not seen (LevelDB 1.20 and Node make none), an
 * unsynced write within the durable length is not undone, and a file is known by device and inode,
 * from when it was opened empty for writing.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

struct control {
  /* 1: every sync fails; 0: none. */
  int64_t sync_fails;
  int64_t sync_delay_us;
  int64_t wall_offset_ms;
  /* Soft limit of descriptors; 0: leave it alone. */
  int64_t descriptors;
  /* Counted here, for the test to see that it had an effect. */
  int64_t syncs_failed;
};

/* SYNCED: the whole file is durable. WRITTEN: a synced write ended at this position. */
enum { CREATED = 1, SYNCED = 2, WRITTEN = 3 };
enum { DELAY_STEP_US = 10000 };

struct note {
  int64_t kind;
  uint64_t device;
  uint64_t inode;
  int64_t size;
};

static volatile struct control *control;
static int notes = -1;
static int64_t descriptors_now;

static int (*real_fsync)(int);
static int (*real_fdatasync)(int);
static int (*real_open)(const char *, int, ...);
static int (*real_open64)(const char *, int, ...);
static int (*real_openat)(int, const char *, int, ...);
static int (*real_clock_gettime)(clockid_t, struct timespec *);
static int (*real_gettimeofday)(struct timeval *, void *);

__attribute__((constructor)) static void begin(void) {
  real_fsync = dlsym(RTLD_NEXT, "fsync");
  real_fdatasync = dlsym(RTLD_NEXT, "fdatasync");
  real_open = dlsym(RTLD_NEXT, "open");
  real_open64 = dlsym(RTLD_NEXT, "open64");
  real_openat = dlsym(RTLD_NEXT, "openat");
  real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
  real_gettimeofday = dlsym(RTLD_NEXT, "gettimeofday");
  const char *directory = getenv("CHAOS_DIR");
  if (directory == NULL) return;
  char path[4096];
  snprintf(path, sizeof path, "%s/control", directory);
  int fd = real_open(path, O_RDWR | O_CLOEXEC);
  if (fd < 0) return;
  void *page = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  close(fd);
  if (page == MAP_FAILED) return;
  snprintf(path, sizeof path, "%s/synced", directory);
  notes = real_open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0666);
  control = page;
}

static void write_note(int64_t kind, const struct stat *file, int64_t size) {
  if (notes < 0) return;
  struct note note = {kind, (uint64_t)file->st_dev, (uint64_t)file->st_ino, size};
  int before = errno;
  ssize_t written = write(notes, &note, sizeof note);
  (void)written;
  errno = before;
}

static void obey_descriptors(void) {
  int64_t wanted = control->descriptors;
  if (wanted == descriptors_now) return;
  descriptors_now = wanted;
  struct rlimit limit;
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = wanted == 0 || (rlim_t)wanted > limit.rlim_max ? limit.rlim_max : (rlim_t)wanted;
  setrlimit(RLIMIT_NOFILE, &limit);
}

/* Delays a sync, and returns whether it fails. A delay ends as soon as the test lifts it. */
static int disturb_sync(void) {
  for (int64_t waited = 0; waited < control->sync_delay_us; waited += DELAY_STEP_US) {
    usleep(DELAY_STEP_US);
  }
  if (control->sync_fails == 0) return 0;
  __atomic_add_fetch(&control->syncs_failed, 1, __ATOMIC_RELAXED);
  errno = EIO;
  return 1;
}

static int sync_file(int fd, int (*real)(int)) {
  struct stat file;
  int known = control != NULL && fstat(fd, &file) == 0;
  if (control != NULL && disturb_sync()) return -1;
  int result = real(fd);
  /* What was written since the sync began may be durable or not: the length from before counts. */
  if (result == 0 && known && S_ISREG(file.st_mode)) write_note(SYNCED, &file, file.st_size);
  return result;
}

int fsync(int fd) { return sync_file(fd, real_fsync); }
int fdatasync(int fd) { return sync_file(fd, real_fdatasync); }

/* The flag is read for each write, because Node closes descriptors without the C library. */
static int is_synced_write(int fd, struct stat *file) {
  if (control == NULL) return 0;
  int flags = fcntl(fd, F_GETFL);
  /* O_SYNC includes the bit of O_DSYNC. */
  return flags >= 0 && (flags & O_DSYNC) != 0 && fstat(fd, file) == 0 && S_ISREG(file->st_mode);
}

/* Defines one of the write functions. `end` is where a write of `written` bytes has ended. */
#define WRITE_FUNCTION(name, parameters, arguments, end)    \
  ssize_t name parameters {                                 \
    static ssize_t(*real) parameters;                       \
    if (real == NULL) real = dlsym(RTLD_NEXT, #name);       \
    struct stat file;                                       \
    if (!is_synced_write(fd, &file)) return real arguments; \
    if (disturb_sync()) return -1;                          \
    ssize_t written = real arguments;                       \
    if (written > 0) write_note(WRITTEN, &file, end);       \
    return written;                                         \
  }

WRITE_FUNCTION(write, (int fd, const void *bytes, size_t count), (fd, bytes, count),
               lseek(fd, 0, SEEK_CUR))
WRITE_FUNCTION(writev, (int fd, const struct iovec *parts, int count), (fd, parts, count),
               lseek(fd, 0, SEEK_CUR))
WRITE_FUNCTION(pwrite, (int fd, const void *bytes, size_t count, off_t at),
               (fd, bytes, count, at), at + written)
WRITE_FUNCTION(pwrite64, (int fd, const void *bytes, size_t count, off64_t at),
               (fd, bytes, count, at), at + written)
WRITE_FUNCTION(pwritev, (int fd, const struct iovec *parts, int count, off_t at),
               (fd, parts, count, at), at + written)
WRITE_FUNCTION(pwritev64, (int fd, const struct iovec *parts, int count, off64_t at),
               (fd, parts, count, at), at + written)

/* A new file may have the inode of one that was removed: what is known of that is void. */
static int opened(int fd, int flags) {
  struct stat file;
  if (control == NULL) return fd;
  obey_descriptors();
  if (fd < 0 || (flags & O_ACCMODE) == O_RDONLY) return fd;
  if (fstat(fd, &file) == 0 && S_ISREG(file.st_mode) && file.st_size == 0) {
    write_note(CREATED, &file, 0);
  }
  return fd;
}

static mode_t mode_of(int flags, va_list arguments) {
  return (flags & (O_CREAT | O_TMPFILE)) != 0 ? va_arg(arguments, mode_t) : 0;
}

int open(const char *path, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  mode_t mode = mode_of(flags, arguments);
  va_end(arguments);
  return opened(real_open(path, flags, mode), flags);
}

int open64(const char *path, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  mode_t mode = mode_of(flags, arguments);
  va_end(arguments);
  return opened(real_open64(path, flags, mode), flags);
}

int openat(int directory, const char *path, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  mode_t mode = mode_of(flags, arguments);
  va_end(arguments);
  return opened(real_openat(directory, path, flags, mode), flags);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  if (real_clock_gettime == NULL) real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
  int result = real_clock_gettime(clock, time);
  if (control == NULL) return result;
  obey_descriptors();
  if (result == 0 && clock == CLOCK_REALTIME) time->tv_sec += control->wall_offset_ms / 1000;
  return result;
}

int gettimeofday(struct timeval *restrict time, void *restrict zone) {
  if (real_gettimeofday == NULL) real_gettimeofday = dlsym(RTLD_NEXT, "gettimeofday");
  int result = real_gettimeofday(time, zone);
  if (result == 0 && control != NULL) time->tv_sec += control->wall_offset_ms / 1000;
  return result;
}
