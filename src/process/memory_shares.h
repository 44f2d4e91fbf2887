// How much of a machine's or container's memory the `strom-lake` children get. The OOM killer is no
// substitute: Kubernetes ends the whole container when one of its processes is killed. Pure; any thread.
//
//   5/12  the server's own budgets (base/memory_defaults.h)
//   3/12  all query workers
//   1/12  the tiering worker's rows
//   3/12  historical lookups, idle and spare query workers, small budgets and overhead
#pragma once

#include <cstdint>
#include <vector>

#include "base/options.h"

namespace strom::process {

// The limits of one query process, which ends when it exceeds their sum.
struct QueryMemory {
  int64_t operator_bytes = 0;  // DuckDB's joins, sorts and aggregations.
  int64_t scan_bytes = 0;      // Scans, and whatever DuckDB does not count.
};

// Divides `total_bytes` among `queries` processes. Each gets at least 128 MiB and at most 1.25 GiB.
QueryMemory divide_query_memory(uint64_t total_bytes, size_t queries);

// Returns the number of a server's query workers, and the limits of each.
size_t query_worker_count(uint64_t memory_bytes, const Options& options);
QueryMemory query_worker_memory(uint64_t memory_bytes, const Options& options);
size_t idle_query_worker_count(uint64_t memory_bytes, const Options& options);

// Returns the defaults that fit a server's children into `memory_bytes`; none if the catalogue's defaults
// fit. Settings that follow these take precedence.
std::vector<OptionSetting> child_memory_defaults(uint64_t memory_bytes);

}  // namespace strom::process
