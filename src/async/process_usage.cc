#include "async/process_usage.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <string>

#include <sys/resource.h>

namespace strom::async {

namespace {

int64_t count_open_files() {
  std::error_code error;
  int64_t count = 0;
  for (std::filesystem::directory_iterator entry("/proc/self/fd", error), end; !error && entry != end;
       entry.increment(error)) {
    ++count;
  }
  return std::max<int64_t>(count - 1, 0);  // without the directory itself
}

}  // namespace

ProcessUsage read_process_usage() {
  ProcessUsage usage{.open_files = count_open_files()};
  if (rusage times{}; ::getrusage(RUSAGE_SELF, &times) == 0) {
    usage.cpu_time_us = (times.ru_utime.tv_sec + times.ru_stime.tv_sec) * 1'000'000 + times.ru_utime.tv_usec +
                        times.ru_stime.tv_usec;
  }
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0)
    usage.max_open_files = static_cast<int64_t>(std::min<rlim_t>(files.rlim_cur, INT64_MAX));
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    const int64_t value = std::strtoll(line.c_str() + line.find(':') + 1, nullptr, 10);
    if (line.starts_with("VmRSS:")) usage.resident_bytes = value * 1024;
    if (line.starts_with("VmSize:")) usage.virtual_bytes = value * 1024;
    if (line.starts_with("Threads:")) usage.threads = value;
  }
  return usage;
}

}  // namespace strom::async
