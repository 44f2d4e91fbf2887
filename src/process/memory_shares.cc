#include "process/memory_shares.h"

#include <algorithm>

#include "base/check.h"

namespace strom::process {
namespace {

constexpr int64_t kMinQueryBytes = int64_t{128} << 20;
constexpr int64_t kMaxOperatorBytes = int64_t{1} << 30;
constexpr int64_t kMaxScanBytes = int64_t{256} << 20;
constexpr size_t kMaxDefaultWorkers = 8;
constexpr size_t kMaxDefaultIdleWorkers = 32;
constexpr uint64_t kMemoryPerIdleWorker = uint64_t{512} << 20;
constexpr int64_t kMinTieringBytes = int64_t{16} << 20;
// Below this, one child of each kind is more useful than two that run out of memory.
constexpr uint64_t kMemoryForTwoChildren = uint64_t{2} << 30;

// The status API reports settings of this origin as defaults.
template <class T>
OptionSetting memory_setting(Option<T> option, std::string value) {
  return {std::string(option_rows()[option.row].key), std::move(value), "memory limit"};
}

}  // namespace

QueryMemory divide_query_memory(uint64_t total_bytes, size_t queries) {
  STROM_CHECK(queries > 0, "memory is divided among at least one query");
  // Whole mebibytes keep the limit readable in error messages.
  const int64_t share = std::max(static_cast<int64_t>((total_bytes / queries) >> 21 << 21), kMinQueryBytes);
  const int64_t scan = std::min(share / 2, kMaxScanBytes);
  return {.operator_bytes = std::min(share - scan, kMaxOperatorBytes), .scan_bytes = scan};
}

size_t query_worker_count(uint64_t memory_bytes, const Options& options) {
  if (const int32_t set = options.get(option::kSqlMaxWorkers); set > 0) return static_cast<size_t>(set);
  // Further workers are added only while each can have the largest share.
  const size_t fitting = memory_bytes / 4 / static_cast<uint64_t>(kMaxOperatorBytes + kMaxScanBytes);
  return std::max(std::min(fitting, kMaxDefaultWorkers),
                  static_cast<size_t>(options.get(option::kHttpSqlMaxConcurrent)));
}

QueryMemory query_worker_memory(uint64_t memory_bytes, const Options& options) {
  return divide_query_memory(memory_bytes / 4, query_worker_count(memory_bytes, options));
}

size_t idle_query_worker_count(uint64_t memory_bytes, const Options& options) {
  if (const int32_t set = options.get(option::kSqlMaxIdleWorkers); set > 0) return static_cast<size_t>(set);
  return std::max(std::min<size_t>(memory_bytes / kMemoryPerIdleWorker, kMaxDefaultIdleWorkers),
                  query_worker_count(memory_bytes, options));
}

std::vector<OptionSetting> child_memory_defaults(uint64_t memory_bytes) {
  std::vector<OptionSetting> settings;
  const int64_t tiering = std::max(static_cast<int64_t>(memory_bytes / 12), kMinTieringBytes);
  if (tiering < Options().get(option::kLakeMemory).bytes)
    settings.push_back(memory_setting(option::kLakeMemory, fmt::format("{}mb", tiering >> 20)));
  if (memory_bytes < kMemoryForTwoChildren) {
    settings.push_back(memory_setting(option::kHttpSqlMaxConcurrent, "1"));
    settings.push_back(memory_setting(option::kLakeLookupProcesses, "1"));
  }
  return settings;
}

}  // namespace strom::process
