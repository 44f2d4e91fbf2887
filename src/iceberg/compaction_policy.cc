#include "iceberg/compaction_policy.h"

#include <algorithm>

namespace strom::iceberg {
namespace {

constexpr size_t kMinMergedFiles = 5;
constexpr size_t kMaxSmallNeighbours = 32;
constexpr size_t kMaxMergedFiles = 256;
constexpr int64_t kMinGrowth = 3;

// How many of the leading files to merge; 0 for none.
size_t longest_merge(std::span<const FileSize> files, const Options& options) {
  size_t best = 0;
  int64_t total = 0;
  int64_t largest = 0;
  for (size_t count = 1; count <= std::min(files.size(), kMaxMergedFiles); ++count) {
    const int64_t bytes = live_bytes(files[count - 1]);
    if (!files[count - 1].readable || !is_small(files[count - 1], options)) break;
    total += bytes;
    largest = std::max(largest, bytes);
    if (total >= options.target_file_bytes) return count;
    const bool grows = count >= kMinMergedFiles && largest * kMinGrowth <= total;
    if (grows || count >= kMaxSmallNeighbours) best = count;
  }
  return best;
}

}  // namespace

int64_t live_bytes(const FileSize& file) {
  if (file.rows == 0) return 0;
  return static_cast<int64_t>(__int128{file.bytes} * (file.rows - file.deleted_rows) / file.rows);
}

bool is_small(const FileSize& file, const Options& options) {
  return live_bytes(file) * 2 < options.target_file_bytes;
}

std::vector<Rewrite> plan_rewrites(std::span<const FileSize> files, const Options& options) {
  std::vector<Rewrite> rewrites;
  for (size_t first = 0; first < files.size();) {
    const FileSize& file = files[first];
    size_t count = longest_merge(files.subspan(first), options);
    if (count == 0 && file.readable && file.deleted_rows > 0 &&
        file.deleted_rows * 100 >= file.rows * (options.rewrite_deleted_percent + file.percent_offset)) {
      count = 1;
    }
    if (count > 0) rewrites.push_back({first, count});
    first += std::max<size_t>(count, 1);
  }
  return rewrites;
}

}  // namespace strom::iceberg
