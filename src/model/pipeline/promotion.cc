// The names and texts of model/mirror_promotion.h.
#include <algorithm>

#include <fmt/format.h>

#include "model/mirror_promotion.h"

namespace strom::model {

std::string shard_name(int32_t bucket, std::string_view partition) {
  return fmt::format("{}{}{}", partition, partition.empty() ? "" : "/", bucket);
}

std::string shard_text(std::string_view shard, bool topic) {
  return fmt::format("{} {}", topic ? "partition" : "bucket", shard);
}

std::string ranges_text(const std::vector<ShardRange>& ranges, bool topic) {
  constexpr size_t kMaxNamedRanges = 5;
  std::string text;
  for (size_t i = 0; i < std::min(ranges.size(), kMaxNamedRanges); ++i) {
    const ShardRange& range = ranges[i];
    text += fmt::format("{}{} ", i == 0 ? "" : ", ", shard_text(range.shard, topic));
    text += range.to > range.from && range.to - 1 > range.from
                ? fmt::format("offsets {}-{}", range.from, range.to - 1)
                : fmt::format("offset {}", range.from);
  }
  if (ranges.size() > kMaxNamedRanges) text += fmt::format(" and {} more", ranges.size() - kMaxNamedRanges);
  return text;
}

}  // namespace strom::model
