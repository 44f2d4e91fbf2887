#include "iceberg/compaction_plan.h"

#include <algorithm>

#include "base/crc32c.h"
#include "iceberg/compaction_policy.h"
#include "iceberg/file_reader.h"

namespace strom::iceberg {
namespace {

constexpr size_t kMinClusteredFiles = 4;
// A merge cannot be interrupted, and the table is not tiered meanwhile.
constexpr size_t kMaxClusteredFiles = 8;

class MergePlanner {
 public:
  MergePlanner(const BucketFiles& files, const Layout& layout, const std::set<FilePtr>& skipped)
      : files_(files), layout_(layout), skipped_(skipped) {}

  std::vector<Merge> plan() && {
    if (layout_.order.fields.empty()) {
      add_by_size(files_.data);
      return std::move(merges_);
    }
    // Sorted files need not be neighbours, so a large one does not keep small ones apart.
    std::vector<FilePtr> small;
    std::vector<FilePtr> settled;
    std::vector<FilePtr> unclustered;
    for (const FilePtr& file : files_.data) {
      const FileSize size = size_of(file);
      if (!size.readable) continue;
      // Rewriting another engine's large files could undo its compaction again and again.
      const bool stays = order_of(*file, layout_) == FileOrder::kClustered ||
                         !is_staged_name(file_name(file->path), layout_.file_prefix);
      (is_small(size, layout_.options) ? small : stays ? settled : unclustered).push_back(file);
    }
    add_by_size(small);
    add_by_size(settled);
    for (const std::vector<FilePtr>& group : overlapping_groups(std::move(unclustered))) add_large(group);
    return std::move(merges_);
  }

 private:
  FileSize size_of(const FilePtr& file) const {
    const int64_t spread = layout_.options.rewrite_spread_percent;
    return {file->bytes, file->rows, files_.deleted_rows(*file),
            is_parquet(*file) && !skipped_.contains(file),
            (crc32c(as_bytes(file_name(file->path))) % ((2 * spread) + 1)) - spread};
  }

  void add_by_size(std::span<const FilePtr> files) {
    std::vector<FileSize> sizes;
    sizes.reserve(files.size());
    for (const FilePtr& file : files) sizes.push_back(size_of(file));
    for (const Rewrite& rewrite : plan_rewrites(sizes, layout_.options)) {
      const auto inputs = files.subspan(rewrite.first, rewrite.count);
      merges_.push_back({std::vector(inputs.begin(), inputs.end())});
    }
  }

  // Groups by the bounds of the first sort column. Files of ascending values stay apart, even if they share
  // one, unless a second column orders them.
  std::vector<std::vector<FilePtr>> overlapping_groups(std::vector<FilePtr> files) const {
    const Field& column = *layout_.schema.find(layout_.order.fields.front().source_id);
    const auto lower = [&](const FilePtr& file) {
      const Datum bound = decode_bound(file->metrics(column.id).lower, column);
      return is_nan(bound) ? Datum() : bound;
    };
    std::ranges::sort(files, std::less(), lower);
    std::vector<std::vector<FilePtr>> groups;
    Datum reach;
    for (const FilePtr& file : files) {
      const bool starts = groups.empty() || groups.back().size() == kMaxClusteredFiles ||
                          is_less(reach, lower(file)) ||
                          (layout_.order.fields.size() == 1 && !is_null(reach) && reach == lower(file));
      if (starts) groups.emplace_back();
      groups.back().push_back(file);
      Datum upper = decode_bound(file->metrics(column.id).upper, column);
      if (starts || !is_less(upper, reach)) reach = std::move(upper);
    }
    return groups;
  }

  void add_large(const std::vector<FilePtr>& group) {
    if (group.size() >= kMinClusteredFiles) {
      int64_t bytes = 0;
      for (const FilePtr& file : group) bytes += live_bytes(size_of(file));
      merges_.push_back(
          {group, std::clamp<int64_t>(bytes / layout_.options.target_file_bytes, 2, std::ssize(group))});
      return;
    }
    for (const FilePtr& file : group) {
      if (order_of(*file, layout_) == FileOrder::kUnsorted) {
        merges_.push_back({{file}});
      } else {
        add_by_size({&file, 1});
      }
    }
  }

  const BucketFiles& files_;
  const Layout& layout_;
  const std::set<FilePtr>& skipped_;
  std::vector<Merge> merges_;
};

}  // namespace

std::vector<Merge> plan_merges(const BucketFiles& files, const Layout& layout,
                               const std::set<FilePtr>& skipped) {
  return MergePlanner(files, layout, skipped).plan();
}

}  // namespace strom::iceberg
