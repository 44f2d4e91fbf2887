// machines.py preloads this into a server. The files in the directory $STROM_TEST_MACHINE select its faults:
//     hanging    While it exists, positional writes and fsyncs block their threads.
//     no-fsync   While it exists, only fsyncs block.
//     full       While it exists, disks are 90 % full, and otherwise 10 %.
//     port-N     This symbolic link names the port of the relay that takes connections to port N.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

static int has_fault(const char* name) {
  char path[PATH_MAX];
  snprintf(path, sizeof path, "%s/%s", getenv("STROM_TEST_MACHINE"), name);
  return access(path, F_OK) == 0;
}

static void wait_for_disk(void) {
  while (has_fault("hanging")) usleep(50000);
}

static void wait_for_fsync(void) {
  while (has_fault("hanging") || has_fault("no-fsync")) usleep(50000);
}

ssize_t pwritev(int file, const struct iovec* parts, int count, off_t offset) {
  wait_for_disk();
  return REAL(pwritev)(file, parts, count, offset);
}

ssize_t pwrite(int file, const void* bytes, size_t size, off_t offset) {
  wait_for_disk();
  return REAL(pwrite)(file, bytes, size, offset);
}

int fsync(int file) {
  wait_for_fsync();
  return REAL(fsync)(file);
}

int fdatasync(int file) {
  wait_for_fsync();
  return REAL(fdatasync)(file);
}

int statvfs(const char* path, struct statvfs* space) {
  if (REAL(statvfs)(path, space) != 0) return -1;
  space->f_bfree = space->f_bavail = space->f_blocks / 10 * (has_fault("full") ? 1 : 9);
  return 0;
}

int connect(int socket, const struct sockaddr* address, socklen_t size) {
  if (address->sa_family != AF_INET && address->sa_family != AF_INET6) return REAL(connect)(socket, address, size);
  struct sockaddr_in relay = *(const struct sockaddr_in*)address;  // IPv6 has its port in the same place.
  char path[PATH_MAX];
  char port[8] = "";
  snprintf(path, sizeof path, "%s/port-%d", getenv("STROM_TEST_MACHINE"), ntohs(relay.sin_port));
  if (readlink(path, port, sizeof port - 1) < 0) return REAL(connect)(socket, address, size);
  if (address->sa_family == AF_INET6) {  // Relays listen only on IPv4, which the caller tries next.
    errno = ECONNREFUSED;
    return -1;
  }
  relay.sin_port = htons(atoi(port));
  return REAL(connect)(socket, (const struct sockaddr*)&relay, sizeof relay);
}
