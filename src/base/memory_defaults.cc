#include "base/memory_defaults.h"

#include <algorithm>

namespace strom {

std::vector<OptionSetting> memory_defaults(uint64_t memory_bytes) {
  const int64_t share_mb = std::max<int64_t>(static_cast<int64_t>((memory_bytes / 12) >> 20), 1);
  const Options defaults;
  std::vector<OptionSetting> settings;
  for (const Option<MemorySize> budget :
       {option::kRequestMemory, option::kAnswerMemory, option::kKvBlockCacheSize,
        option::kKvSharedWriteBufferSize, option::kKvRowCacheSize, option::kTransferMemory}) {
    if (share_mb >= defaults.get(budget).bytes >> 20) continue;
    settings.push_back(
        {std::string(option_rows()[budget.row].key), fmt::format("{}mb", share_mb), "memory limit"});
  }
  return settings;
}

}  // namespace strom
