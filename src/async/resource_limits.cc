#include "async/resource_limits.h"

#include <algorithm>
#include <fstream>
#include <thread>
#include <utility>

#include <sched.h>
#include <unistd.h>

namespace strom::async {
namespace {

// The first two integers of a file; 0 for a missing one, and for "max" and all after it.
std::pair<int64_t, int64_t> read_integers(const std::string& path) {
  std::pair<int64_t, int64_t> numbers;
  std::ifstream(path) >> numbers.first >> numbers.second;
  return numbers;
}

void limit_cpu(ResourceLimits& limits, std::pair<int64_t, int64_t> quota_and_period) {
  const auto [quota, period] = quota_and_period;
  if (quota <= 0 || period <= 0) return;
  limits.cpu_cores = std::min(limits.cpu_cores, static_cast<size_t>((quota - 1) / period + 1));
}

void apply_cgroup(ResourceLimits& limits, const std::string& directory) {
  limit_cpu(limits, read_integers(directory + "/cpu.max"));
  limit_cpu(limits, {read_integers(directory + "/cpu.cfs_quota_us").first,
                     read_integers(directory + "/cpu.cfs_period_us").first});
  for (const char* name : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
    const int64_t bytes = read_integers(directory + name).first;
    if (bytes > 0) limits.memory_bytes = std::min(limits.memory_bytes, static_cast<uint64_t>(bytes));
  }
}

}  // namespace

ResourceLimits apply_cgroup_limits(ResourceLimits limits, const std::string& root) {
  std::ifstream memberships(root + "/proc/self/cgroup");
  // Lines are "ID:CONTROLLERS:PATH". In v2 there is one, without controllers.
  for (std::string line; std::getline(memberships, line);) {
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string mount = root + "/sys/fs/cgroup/" + line.substr(first + 1, second - first - 1);
    // A container may see its own cgroup at the mount point, so the walk ends there.
    for (std::string path = line.substr(second + 1); path.starts_with('/'); path.erase(path.rfind('/')))
      apply_cgroup(limits, mount + path);
    apply_cgroup(limits, mount);
  }
  return limits;
}

ResourceLimits read_resource_limits() {
  ResourceLimits machine{
      .cpu_cores = std::max(1U, std::thread::hardware_concurrency()),
      .memory_bytes = static_cast<uint64_t>(::sysconf(_SC_PHYS_PAGES) * ::sysconf(_SC_PAGESIZE))};
  cpu_set_t allowed;
  if (::sched_getaffinity(0, sizeof(allowed), &allowed) == 0) machine.cpu_cores = CPU_COUNT(&allowed);
  return apply_cgroup_limits(machine, "");
}

}  // namespace strom::async
