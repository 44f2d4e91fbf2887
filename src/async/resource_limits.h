// The CPU cores and memory that this process may use: the machine's, reduced by the CPU affinity mask and by
// the limits of its cgroup (v1 or v2) and that cgroup's ancestors. Any thread; blocks briefly.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace strom::async {

struct ResourceLimits {
  size_t cpu_cores = 1;  // at least 1; a fractional quota is rounded up
  uint64_t memory_bytes = 0;
  friend bool operator==(const ResourceLimits&, const ResourceLimits&) = default;
};

ResourceLimits read_resource_limits();

// Reduces `limits` by the cgroup files below `root`, which stands for "/". Unreadable files set no limit.
ResourceLimits apply_cgroup_limits(ResourceLimits limits, const std::string& root);

}  // namespace strom::async
