// What this process uses of the machine, from getrusage and /proc. Any thread; blocks briefly.
#pragma once

#include <cstdint>

namespace strom::async {

// A value that cannot be read is 0.
struct ProcessUsage {
  int64_t cpu_time_us = 0;  // user and system
  int64_t resident_bytes = 0;
  int64_t virtual_bytes = 0;
  int64_t threads = 0;
  int64_t open_files = 0;
  int64_t max_open_files = 0;
};

ProcessUsage read_process_usage();

}  // namespace strom::async
