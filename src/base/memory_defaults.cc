#include "base/memory_defaults.h"

#include <algorithm>

namespace strom {

std::vector<OptionSetting> memory_defaults(uint64_t memory_bytes) {
  constexpr int64_t kMaxBlockCacheMb = 16'384;
  constexpr int64_t kMaxWriteBufferMb = 2048;
  const int64_t share_mb = std::max<int64_t>(static_cast<int64_t>((memory_bytes / 12) >> 20), 1);
  const Options defaults;
  std::vector<OptionSetting> settings;
  for (const Option<MemorySize> budget :
       {option::kRequestMemory, option::kAnswerMemory, option::kKvBlockCacheSize,
        option::kKvSharedWriteBufferSize, option::kKvRowCacheSize, option::kTransferMemory}) {
    const int64_t usual_mb = defaults.get(budget).bytes >> 20;
    int64_t size_mb = std::min(share_mb, usual_mb);
    // The filters of a billion keys take 1.25 GB, and many stores share the memtables.
    if (budget.row == option::kKvBlockCacheSize.row) size_mb = std::min(share_mb, kMaxBlockCacheMb);
    if (budget.row == option::kKvSharedWriteBufferSize.row)
      size_mb = std::clamp(share_mb / 2, size_mb, kMaxWriteBufferMb);
    if (size_mb == usual_mb) continue;
    settings.push_back(
        {std::string(option_rows()[budget.row].key), fmt::format("{}mb", size_mb), "memory limit"});
  }
  return settings;
}

}  // namespace strom
