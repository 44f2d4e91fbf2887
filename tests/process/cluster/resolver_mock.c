// Preloaded into a server: resolves the name zookeeper.test to 127.0.0.1, and fails while the file $RESOLVER_DOWN exists.
// Appends one byte per lookup of that name to the file $RESOLVER_CALLS.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

typedef int Resolve(const char*, const char*, const struct addrinfo*, struct addrinfo**);

int getaddrinfo(const char* name, const char* service, const struct addrinfo* hints, struct addrinfo** found) {
  Resolve* real = (Resolve*)dlsym(RTLD_NEXT, "getaddrinfo");
  if (name == NULL || strcmp(name, "zookeeper.test") != 0) return real(name, service, hints, found);
  const int calls = open(getenv("RESOLVER_CALLS"), O_WRONLY | O_APPEND);
  if (write(calls, ".", 1) != 1) abort();
  close(calls);
  if (access(getenv("RESOLVER_DOWN"), F_OK) == 0) return EAI_AGAIN;
  return real("127.0.0.1", service, hints, found);
}
