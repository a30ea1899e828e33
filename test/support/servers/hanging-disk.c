// For LD_PRELOAD. While the file $HANGING_PATH exists, a synced write to any file whose path contains that file's text
// does not return. Like a thread that waits for a real disk, the caller cannot be terminated by Node.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

static bool hangs(int descriptor) {
  int control = open(getenv("HANGING_PATH"), O_RDONLY | O_CLOEXEC);
  if (control < 0) return false;
  char text[PATH_MAX] = {}, link[64], path[PATH_MAX] = {};
  ssize_t length = read(control, text, sizeof text - 1);
  close(control);
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  return length > 0 && readlink(link, path, sizeof path - 1) > 0 && strstr(path, text) != nullptr;
}

static void wait_for_disk(int descriptor) {
  int saved = errno;
  while (hangs(descriptor)) usleep(20 * 1000);
  errno = saved;
}

static void wait_if_synced(int descriptor) {
  int flags = fcntl(descriptor, F_GETFL);
  if (flags >= 0 && (flags & O_DSYNC)) wait_for_disk(descriptor);
}

#define ORIGINAL(name) ((typeof(&name))dlsym(RTLD_NEXT, #name))

int fsync(int descriptor) {
  wait_for_disk(descriptor);
  return ORIGINAL(fsync)(descriptor);
}

int fdatasync(int descriptor) {
  wait_for_disk(descriptor);
  return ORIGINAL(fdatasync)(descriptor);
}

ssize_t pwrite(int descriptor, const void *bytes, size_t count, off_t at) {
  wait_if_synced(descriptor);
  return ORIGINAL(pwrite)(descriptor, bytes, count, at);
}

ssize_t pwrite64(int descriptor, const void *bytes, size_t count, off64_t at) {
  wait_if_synced(descriptor);
  return ORIGINAL(pwrite64)(descriptor, bytes, count, at);
}

ssize_t pwritev64(int descriptor, const struct iovec *parts, int count, off64_t at) {
  wait_if_synced(descriptor);
  return ORIGINAL(pwritev64)(descriptor, parts, count, at);
}
