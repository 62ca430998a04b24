// A library for LD_PRELOAD. While the file $SLOW_FLUSH_FILE exists, each flush to a disk takes 50 ms longer.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/uio.h>
#include <unistd.h>

#define NEXT(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

static void delay(void) {
  const char *file = getenv("SLOW_FLUSH_FILE");
  if (file != NULL && access(file, F_OK) == 0) usleep(50000);
}

// A write to a file that was opened with O_DSYNC is a flush too.
static void delay_if_synchronous(int descriptor) {
  int flags = fcntl(descriptor, F_GETFL);
  if (flags != -1 && (flags & O_DSYNC) != 0) delay();
}

int fsync(int descriptor) {
  delay();
  return NEXT(fsync)(descriptor);
}

int fdatasync(int descriptor) {
  delay();
  return NEXT(fdatasync)(descriptor);
}

ssize_t pwrite64(int descriptor, const void *bytes, size_t length, off64_t position) {
  delay_if_synchronous(descriptor);
  return NEXT(pwrite64)(descriptor, bytes, length, position);
}

ssize_t pwritev64(int descriptor, const struct iovec *pieces, int count, off64_t position) {
  delay_if_synchronous(descriptor);
  return NEXT(pwritev64)(descriptor, pieces, count, position);
}
