#include "sql/direct/direct_plan.h"

#include <algorithm>
#include <map>
#include <set>

#include <arrow/type.h>

#include "model/store_settings.h"
#include "scan/bucket_tail.h"
#include "scan/pruning.h"
#include "sql/direct/column_sql.h"

namespace strom::sql {

using columnar::PlainFile;
using columnar::Split;

namespace {

// The keys that hide rows stay in memory for the whole scan. Splits beyond this
// limit are left to Strom's reader, whose memory is bounded per bucket.
constexpr int64_t kMaxHidingRecords = 4'000'000;
// Planning reads each file's footer, and DuckDB reads it again. For small files that outweighs the faster
// scan.
constexpr int64_t kSmallSplitRows = 16'384;
constexpr int64_t kMaxSmallSplits = 64;
// DuckDB parses, binds and schedules each branch.
constexpr size_t kMaxBranches = 32;
// The size of rows in memory, relative to their size in a Parquet file.
constexpr int64_t kAssumedCompression = 2;

// Files share a branch if this is the same. DuckDB casts every file to the types of the first in its call.
struct BranchKey {
  std::vector<std::string> expressions;
  std::vector<std::string> conditions;
  std::vector<std::string> stored_types;

  auto operator<=>(const BranchKey&) const = default;
};

// What a file's footer tells.
struct FileLayout {
  BranchKey branch;
  std::vector<columnar::FieldPtr> stored;
  std::vector<columnar::KeyBounds> key_bounds;
};

class DirectPlanner {
 public:
  DirectPlanner(const scan::ScanParts& parts, DirectPlan& plan)
      : parts_(parts),
        types_(plan.types),
        plan_(plan),
        schema_(columnar::row_schema(plan.request.table.schema.columns())),
        ranges_(scan::column_ranges(plan.request.table, plan.request.filter)),
        key_(scan::bucket_local_key(plan.request.table)) {
    has_joinable_key_ = !key_.empty() && std::ranges::all_of(key_, [this](const std::string& name) {
      return is_joinable_key(*schema_->GetFieldByName(name)->type());
    });
  }

  Status add(scan::PlanStep step) {
    const auto tail = step.changes ? std::optional(scan::TailRange{*step.changes, step.from}) : std::nullopt;
    std::optional<scan::PlainSplits> plain;
    if (scan::may_hide_by_position(step.splits, tail) &&
        (!tail || is_one_pass(step.splits.front(), tail->bucket.end - tail->from)))
      plain = STROM_TRY(scan::hide_by_position(parts_, step.splits, tail));
    const bool has_changes = tail && !plain;
    const int64_t changes = has_changes ? step.changes->end - step.from : 0;
    KeyGroup group{has_changes ? step.changes : std::nullopt, step.from};
    std::vector<Split> left;
    bool any_direct = false;
    for (size_t i = 0; i < step.splits.size(); ++i) {
      const Split& split = plain ? plain->splits[i] : step.splits[i];
      STROM_TRY(parts_.check_running());
      if (!fits(split, changes, any_direct) || !add_files(split, has_changes)) {
        left.push_back(step.splits[i]);
        continue;
      }
      hiding_records_ += split.files->newer_records + (any_direct ? 0 : changes);
      any_direct = true;
      small_splits_ += split.rows < kSmallSplitRows ? 1 : 0;
      if (split.files->newer_records == 0) continue;
      group.with_newer_records.push_back(split.files);
      left.push_back({.partition = split.partition,
                      .bucket = split.bucket,
                      .rows = split.files->newer_records,
                      .open = split.files->newer_rows});
    }
    if (!any_direct) {
      plan_.rest.push_back(std::move(step));
    } else if (step.changes) {
      if (plain && left.empty()) left.push_back(without_rows(step.splits.front()));
      plan_.rest.push_back(scan::merge_step(*step.changes, std::move(left), step.from, nullptr, false));
    } else {
      for (Split& split : left)
        plan_.rest.push_back(key_.empty() ? scan::split_step(std::move(split))
                                          : scan::current_step(std::move(split)));
    }
    if (any_direct && (group.changes || !group.with_newer_records.empty()))
      plan_.groups.push_back(std::move(group));
    return {};
  }

 private:
  // Beside such a split, the rows of the tail come from the cache of its bucket.
  static Split without_rows(const Split& split) {
    const columnar::SplitFiles& files = *split.files;
    return {.partition = split.partition,
            .bucket = split.bucket,
            .open = [](const columnar::SchemaPtr&) -> Result<columnar::BatchStream> {
              return scan::no_batches();
            },
            .files = std::make_shared<const columnar::SplitFiles>(columnar::SplitFiles{
                .store = files.store, .lake_field = files.lake_field, .keyed = files.keyed})};
  }

  // Estimates the memory of one change in a tail, which holds whole rows, from the size of the stored ones.
  static int64_t bytes_per_change(const Split& split) {
    int64_t bytes = 0;
    int64_t rows = 0;
    for (const PlainFile& file : split.files->files) {
      bytes += file.bytes;
      rows += file.rows;
    }
    return scan::kTailBytesPerKey +
           (kAssumedCompression * std::max<int64_t>(bytes, 0) / std::max<int64_t>(rows, 1));
  }

  // A tail that is too large for one pass is better served by Strom's reader, which can stream it.
  bool is_one_pass(const Split& split, int64_t changes) const {
    return changes <= static_cast<int64_t>(parts_.source().merge_bytes) / bytes_per_change(split);
  }

  bool fits(const Split& split, int64_t changes, bool changes_counted) const {
    if (split.files == nullptr || (split.rows < kSmallSplitRows && small_splits_ == kMaxSmallSplits))
      return false;
    const int64_t newer = split.files->newer_records;
    if ((changes > 0 || newer > 0) && !has_joinable_key_) return false;
    return is_one_pass(split, changes) && newer <= split.rows - newer &&
           hiding_records_ + newer + (changes_counted ? 0 : changes) <= kMaxHidingRecords;
  }

  // Nullopt if the file is not fit for DuckDB's reader. Strom's reader reports any error.
  std::optional<FileLayout> layout_of(const columnar::SplitFiles& split, const PlainFile& file,
                                      bool keyed) const {
    std::vector<DirectColumn> columns;
    arrow::FieldVector wanted;
    std::set<size_t> bounded;
    for (size_t i = 0; i < types_.size(); ++i) {
      const Result<columnar::FieldPtr> in_lake = split.lake_field(schema_->fields()[i]);
      if (!in_lake.ok()) return std::nullopt;
      columns.push_back({schema_->fields()[i], *in_lake, types_[i]});
      if (*in_lake == nullptr) continue;
      if (keyed && std::ranges::count(key_, schema_->fields()[i]->name()) > 0) bounded.insert(wanted.size());
      wanted.push_back(*in_lake);
    }
    const auto found = columnar::file_columns(*split.store, file, wanted, bounded);
    if (!found.ok() || !*found || !has_distinct_names((*found)->stored_names)) return std::nullopt;
    FileLayout layout{.key_bounds = std::vector<columnar::KeyBounds>(key_.size())};
    BranchKey& key = layout.branch;
    auto next = (*found)->columns.begin();
    for (const DirectColumn& column : columns) {
      const columnar::FileColumn stored = column.in_lake != nullptr ? *next++ : columnar::FileColumn();
      std::optional<std::string> expression = column_expression(column, stored);
      if (!expression) return std::nullopt;
      key.expressions.push_back(*std::move(expression));
      layout.stored.push_back(stored.stored);
      if (const auto in_key = std::ranges::find(key_, column.in_table->name()); in_key != key_.end())
        layout.key_bounds[static_cast<size_t>(in_key - key_.begin())] = {stored.min, stored.max};
      if (stored.stored != nullptr) key.stored_types.push_back(stored.stored->type()->ToString());
      const auto range = std::ranges::find(ranges_, column.in_table->name(), &columnar::ColumnRange::column);
      if (range != ranges_.end())
        std::ranges::move(stored_bounds(column, stored, *range), std::back_inserter(key.conditions));
    }
    return layout;
  }

  // Adds all files of the split, or none.
  bool add_files(const Split& split, bool has_changes) {
    const bool keyed = has_changes || split.files->newer_records > 0;
    std::vector<std::pair<FileLayout, DirectFile>> files;
    for (const PlainFile& file : split.files->files) {
      std::optional<std::string> path = local_path_of(file.path);
      std::optional<FileLayout> layout = path ? layout_of(*split.files, file, keyed) : std::nullopt;
      if (!layout || (!branches_.contains(layout->branch) && branches_.size() >= kMaxBranches)) return false;
      DirectFile direct{split.files, &file, *std::move(path)};
      if (keyed) {
        direct.group = plan_.groups.size();
        direct.key_bounds = std::move(layout->key_bounds);
      }
      files.emplace_back(*std::move(layout), std::move(direct));
    }
    for (auto& [layout, file] : files) {
      const auto [branch, added] = branches_.try_emplace(layout.branch, plan_.branches.size());
      if (added)
        plan_.branches.push_back({layout.branch.expressions, layout.branch.conditions, layout.stored});
      plan_.branches[branch->second].files.push_back(std::move(file));
    }
    return true;
  }

  const scan::ScanParts& parts_;
  const std::vector<std::string>& types_;
  DirectPlan& plan_;
  const columnar::SchemaPtr schema_;
  const std::vector<columnar::ColumnRange> ranges_;
  const std::vector<std::string> key_;
  bool has_joinable_key_ = false;
  int64_t hiding_records_ = 0;
  int64_t small_splits_ = 0;
  std::map<BranchKey, size_t> branches_;  // positions in the plan
};

}  // namespace

std::optional<std::string> local_path_of(const std::string& path) {
  std::string normal = lake::normalize_path(path);
  const bool has_host = path.starts_with("file://") && !path.starts_with("file:///");
  const bool has_pattern = normal.find_first_of(std::string_view("*?[\\\0", 5)) != std::string::npos;
  if (!normal.starts_with('/') || has_host || has_pattern) return std::nullopt;
  return normal;
}

bool is_direct_candidate(const scan::Source& source, const model::TableInfo& table) {
  if (!source.use_lake || !table.options.lake_enabled || !table.options.lake_format ||
      scan::hides_expired_rows(table))
    return false;
  const model::LakeFormat format = *table.options.lake_format;
  const model::Properties catalog =
      model::catalog_settings(model::with_reported_catalog(table.properties, format, source.options), format);
  const std::string* warehouse = catalog.find("warehouse");
  return warehouse != nullptr && local_path_of(*warehouse) &&
         may_read_directly(*columnar::row_schema(table.schema.columns()));
}

Result<DirectPlan> plan_direct(const scan::ScanParts& parts, const std::vector<std::string>& types) {
  DirectPlan plan{STROM_TRY(scan::plan_steps(parts)), parts.request(), types};
  DirectPlanner planner(parts, plan);
  for (scan::PlanStep& step : std::exchange(plan.scan->steps, {})) STROM_TRY(planner.add(std::move(step)));
  return plan;
}

}  // namespace strom::sql
