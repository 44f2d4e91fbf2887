#include "scan/top_bound.h"

#include <arrow/type.h>

#include "base/contains.h"
#include "columnar/constraint.h"
#include "columnar/parallel.h"
#include "columnar/parquet_columns.h"
#include "scan/index_ranges.h"
#include "scan/scan_plan.h"

namespace strom::scan {

namespace {

using columnar::GroupStatistics;
using format::Operator;
using format::Predicate;
using format::Value;

constexpr size_t kFootersPerThread = 4;
constexpr size_t kMaxFooterThreads = 16;

bool has_exact_order(const model::DataType& type) {
  using enum model::TypeRoot;
  if (type.root == kTimestamp || type.root == kTimestampLtz) return type.precision <= 6;
  return type.root == kInteger || type.root == kBigInt || type.root == kDecimal || type.root == kDate ||
         type.root == kString;
}

// Returns none if a file does not tell.
Result<std::vector<GroupStatistics>> row_groups_of(const ScanParts& parts, const ScanPlan& plan,
                                                   const model::Column& column) {
  const columnar::FieldPtr wanted = columnar::row_schema({column})->field(0);
  struct ListedFile {
    lake::Store* store;
    const columnar::PlainFile* file;
    columnar::FieldPtr field;
    std::vector<GroupStatistics> groups = {};
  };
  std::vector<ListedFile> files;
  for (const PlanStep& step : plan.steps) {
    for (const columnar::Split& split : step.splits) {
      const columnar::FieldPtr field =
          split.files != nullptr ? STROM_TRY(split.files->lake_field(wanted)) : nullptr;
      if (field == nullptr) return std::vector<GroupStatistics>();
      for (const columnar::PlainFile& file : split.files->files)
        files.push_back({&*split.files->store, &file, field});
    }
  }
  const size_t threads = std::min(1 + (files.size() / kFootersPerThread), kMaxFooterThreads);
  STROM_TRY(columnar::run_in_parallel(files.size(), threads, [&](size_t i) -> Status {
    STROM_TRY(parts.check_running());
    auto found = STROM_TRY(columnar::file_columns(*files[i].store, *files[i].file, {files[i].field}, {0}));
    if (found) files[i].groups = std::move(found->columns[0].groups);
    return {};
  }));
  std::vector<GroupStatistics> groups;
  for (ListedFile& file : files) {
    if (file.groups.empty()) return std::vector<GroupStatistics>();
    std::ranges::move(file.groups, std::back_inserter(groups));
  }
  return groups;
}

// Whether the lake has rows that row_groups_of() does not see.
bool has_unlisted_rows(const ScanPlan& plan) {
  return std::ranges::any_of(plan.steps, [](const PlanStep& step) {
    return (step.splits.empty() && step.reads_lake) ||
           std::ranges::any_of(step.splits,
                               [](const columnar::Split& split) { return split.files->newer_records > 0; });
  });
}

}  // namespace

Result<std::optional<TopBound>> find_top_bound(const ScanParts& parts, const TopRows& top) {
  const std::optional<TopBound> none;
  const model::Schema& schema = parts.request().table.schema;
  const model::Column& column = schema.columns().at(top.column);
  if (parts.request().table.refill.is_active()) return none;
  if (may_use_index(parts)) {
    if (auto indexed = STROM_TRY(find_indexed_top_bound(parts, top))) return indexed;
  }
  if (!has_exact_order(column.type) || !parts.request().table.options.lake_enabled ||
      filter_names_keys(parts))
    return none;
  const bool needs_nulls = top.nulls_first && column.type.nullable;
  // Such an index would apply the pruning condition to the rows after the lake's, which may be null.
  const auto orders_column = [&](const model::TableIndex& index) {
    return index.ordered && contains(index.column_ids(), column.id);
  };
  if (needs_nulls && std::ranges::any_of(model::table_indexes(parts.request().table), orders_column))
    return none;
  const std::shared_ptr<ScanPlan> plan = STROM_TRY(plan_steps(parts));
  std::vector<GroupStatistics> groups = STROM_TRY(row_groups_of(parts, *plan, column));
  const auto may_have_nulls = [](const GroupStatistics& group) { return group.values.null_count != 0; };
  if (groups.empty() ||
      (needs_nulls && (has_unlisted_rows(*plan) || std::ranges::any_of(groups, may_have_nulls))))
    return none;

  const auto first_of = [&](const GroupStatistics& group) -> const Value& {
    return top.descending ? group.values.max : group.values.min;
  };
  const auto last_of = [&](const GroupStatistics& group) -> const Value& {
    return top.descending ? group.values.min : group.values.max;
  };
  const auto precedes = [&](const Value& a, const Value& b) {
    return top.descending ? format::sql_order(b, a) < 0 : format::sql_order(a, b) < 0;
  };
  const auto condition = [&](const Value& bound) {
    return Predicate::compare(schema, top.column,
                              top.descending ? Operator::kGreaterOrEqual : Operator::kLessOrEqual, {bound});
  };
  // A page of a keyset starts at the filter's own bound.
  const columnar::Constraint filtered = columnar::constraint_on(parts.request().filter, top.column);
  const Value& start = top.descending ? filtered.max : filtered.min;
  std::erase_if(groups, [&](const GroupStatistics& group) {
    return first_of(group).is_null() || last_of(group).is_null() || !condition(last_of(group)).ok() ||
           (!start.is_null() && precedes(last_of(group), start));
  });
  std::ranges::sort(groups, precedes, last_of);
  int64_t rows = 0;
  auto end = groups.begin();
  for (; end != groups.end() && rows < top.count; ++end) {
    if (start.is_null() || !precedes(first_of(*end), start)) rows += end->rows;
  }
  if (end == groups.begin() || end == groups.end()) return none;
  const Value& bound = last_of(end[-1]);
  const auto spared = std::ranges::count_if(
      groups, [&](const GroupStatistics& group) { return precedes(bound, first_of(group)); });
  if (spared * 2 < std::ssize(groups)) return none;
  TopBound found{STROM_TRY(condition(bound)), STROM_TRY(condition(bound)),
                 needs_nulls ? plan->snapshot : std::nullopt, rows};
  if (needs_nulls)
    found.exact = Predicate::any_of(
        {found.exact, STROM_TRY(Predicate::compare(schema, top.column, Operator::kIsNull))});
  return std::optional(std::move(found));
}

}  // namespace strom::scan
