#include "process/own_memory.h"

#include <fstream>

#include <unistd.h>

namespace strom::process {

int64_t anonymous_bytes() {
  int64_t size = 0;
  int64_t resident = 0;
  int64_t files = 0;
  std::ifstream("/proc/self/statm") >> size >> resident >> files;
  return (resident - files) * sysconf(_SC_PAGESIZE);
}

}  // namespace strom::process
