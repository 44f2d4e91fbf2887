// File handles of this process.
#pragma once

#include <sys/resource.h>

namespace strom::app {

// Shells and service managers give few, and allow more to those who ask.
inline void take_all_file_handles() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);  // without it, fewer files and connections are open at a time
}

}  // namespace strom::app
