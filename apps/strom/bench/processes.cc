#include "strom/bench/processes.h"

#include <algorithm>
#include <ctime>
#include <fstream>
#include <iterator>
#include <sstream>
#include <string>

#include <unistd.h>

namespace strom::app::bench {

namespace {

Error no_process(int process) {
  return make_error(ErrorCode::kInvalidConfig,
                    "--pid {}: no such process on this machine, or it belongs to another user", process);
}

Result<std::string> read(int process, std::string_view name) {
  std::ifstream file(fmt::format("/proc/{}/{}", process, name));
  std::string text{std::istreambuf_iterator<char>(file), {}};
  if (text.empty()) return no_process(process);
  return text;
}

double seconds_of(clockid_t clock) {
  timespec now{};
  clock_gettime(clock, &now);
  return static_cast<double>(now.tv_sec) + static_cast<double>(now.tv_nsec) / 1e9;
}

// Of all its threads, to the nanosecond; /proc counts hundredths, too few for a scan of one column.
Result<double> cpu_s_of(int process) {
  clockid_t clock{};
  if (clock_getcpuclockid(process, &clock) != 0) return no_process(process);
  return seconds_of(clock);
}

// In seconds after the start of the machine, from /proc/PID/stat. Numbers count from the one behind the
// program's name, which may have spaces.
Result<double> start_of(int process) {
  constexpr size_t kStart = 19;
  const std::string text = STROM_TRY(read(process, "stat"));
  std::istringstream fields(text.substr(text.rfind(')') + 2));
  const std::vector<std::string> all{std::istream_iterator<std::string>(fields), {}};
  return std::stod(all.at(kStart)) / static_cast<double>(sysconf(_SC_CLK_TCK));
}

Result<double> memory_of(int process) {
  constexpr std::string_view kShare = "\nPss:";
  const std::string text = STROM_TRY(read(process, "smaps_rollup"));
  return std::stod(text.substr(text.find(kShare) + kShare.size())) * 1024 /
         1e6;  // is in units of 1,024 bytes
}

}  // namespace

Result<Usage> usage_of(const std::vector<int>& processes) {
  Usage usage;
  for (const int process : processes) {
    usage.cpu_s += STROM_TRY(cpu_s_of(process));
    usage.memory_mb += STROM_TRY(memory_of(process));
  }
  return usage;
}

Result<double> age_of(const std::vector<int>& processes) {
  const double now_s = seconds_of(CLOCK_BOOTTIME);
  double age = 0;
  for (const int process : processes) age = std::max(age, now_s - STROM_TRY(start_of(process)));
  return age;
}

}  // namespace strom::app::bench
