#include "sql/write/conflicts.h"

#include "scan/key_lookup.h"
#include "sql/query_errors.h"
#include "sql/write/change_inputs.h"
#include "sql/write/statement_rows.h"

namespace strom::sql {

namespace {

// A query joins its other tables again for each group of rows, so groups are large.
constexpr size_t kGroupRows = 65'536;
constexpr size_t kGroupBytes = size_t{8} << 20;
constexpr size_t kKeysPerLookup = 1024;

}  // namespace

Conflicts::Conflicts(StatementContext& context, const ClusterStatement& statement,
                     const WriteControl& control, const WritePlan& plan, Options options)
    : context_(context),
      statement_(statement),
      control_(control),
      plan_(plan),
      options_(options),
      current_(control, plan, plan.read, options.buckets) {
  const std::vector<model::Column>& columns = plan.table.schema.columns();
  std::vector<model::DataField> key;
  for (const size_t position : plan.read) columns_.push_back(columns[position]);
  for (const size_t position : plan.key) {
    columns_.push_back(columns[position]);
    key.push_back({columns[position].name, columns[position].type});
  }
  key_type_ = model::DataType::row(std::move(key));
  keys_ = no_keys();
  const auto& change = std::get<ChangeStatement>(statement.body);
  if (reads_metadata_columns(change)) why_ = "it reads __bucket, __offset or __timestamp";
  if (reads_stream(statement.head, change)) why_ = "it reads a pipe";
}

std::unique_ptr<StagedRows> Conflicts::no_keys() const {
  return std::make_unique<StagedRows>(format::RowFormat::kCompacted, key_type_, options_.limits);
}

Result<std::string> Conflicts::encoded_key(const format::RowValue& key) const {
  return to_string(ByteView(STROM_TRY(format::encode_row(format::RowFormat::kCompacted, key_type_, key))));
}

Status Conflicts::look_up(TableRows keys, Group& group) {
  CurrentRows::Found found = STROM_TRY(current_.find(keys));
  TableRows rows;
  TableRows missing;
  for (size_t i = 0; i < keys.size(); ++i) {
    if (!found[i]) {
      missing.push_back(std::move(keys[i]));
      continue;
    }
    const auto first = found[i]->fields.begin();
    const bool is_new =
        group.read_by_key.try_emplace(STROM_TRY(encoded_key(keys[i])), first, first + std::ssize(plan_.read))
            .second;
    if (is_new) rows.push_back(*std::move(found[i]));
  }
  if (options_.may_be_misrouted) STROM_TRY(current_.check_not_misrouted(std::move(missing)));
  if (rows.empty()) return {};
  auto batch = scan::batch_of_rows(columns_, rows);
  if (!batch.ok()) return query_failure(batch.error());
  group.bytes += columnar::memory_of(**batch);
  group.retried.batches.push_back(*std::move(batch));
  return {};
}

Status Conflicts::query(Group& group, StagedRows& staged) {
  StatementRows result = STROM_TRY(open_rows(context_, statement_, QueryUse::kRetry));
  RowConverter converter = STROM_TRY(RowConverter::make(plan_, std::move(result.targets), options_.utc));
  converter.warn_with([](const std::string& /*warning*/) {});  // The first evaluation has warned.
  return converter.convert_all(result.batches, [&](TableRows rows) -> Status {
    STROM_TRY(control_.check_running());
    // Arrow and DuckDB do not hold every stored value exactly, and the leader compares with the stored one.
    for (format::RowValue& row : rows) {
      const auto read = group.read_by_key.find(STROM_TRY(encoded_key(key_of(plan_, row))));
      if (read == group.read_by_key.end())
        return make_error(kQueryFailed, "the query returned a key of {} that it did not get",
                          plan_.table.path);
      std::ranges::copy(read->second, row.fields.end() - std::ssize(plan_.read));
    }
    return staged.add(rows);
  });
}

Result<bool> Conflicts::evaluate_group(Group group, const Send& send) {
  if (group.read_by_key.empty()) return true;
  if (!why_.empty()) return false;
  // The rows are staged, so that a subquery's snapshot is not held open while a failover delays the writes.
  StagedRows staged(plan_, options_.limits);
  SqlCatalog& catalog = context_.catalog();
  catalog.set_retried_rows(&group.retried);
  const Status queried = query(group, staged);
  catalog.set_retried_rows(nullptr);
  if (group.retried.reads_table) {
    catalog.forget_failure();
    why_ = "it reads the table twice, and would see its own writes";
    return false;
  }
  STROM_TRY(Status(queried));
  for (TableRows rows = STROM_TRY(staged.next()); !rows.empty(); rows = STROM_TRY(staged.next()))
    STROM_TRY(send(std::move(rows)));
  return true;
}

Result<bool> Conflicts::evaluate(const Send& send) {
  const std::unique_ptr<StagedRows> pending = std::exchange(keys_, no_keys());
  Group group{.retried = {plan_.table.path}};
  for (TableRows keys = STROM_TRY(pending->next()); !keys.empty(); keys = STROM_TRY(pending->next())) {
    for (auto next = keys.begin(); next != keys.end();) {
      STROM_TRY(control_.check_running());
      const auto end = next + std::min<ptrdiff_t>(keys.end() - next, kKeysPerLookup);
      STROM_TRY(look_up({std::make_move_iterator(next), std::make_move_iterator(end)}, group));
      next = end;
      if (group.read_by_key.size() < kGroupRows && group.bytes < kGroupBytes) continue;
      if (!STROM_TRY(evaluate_group(std::exchange(group, {.retried = {plan_.table.path}}), send)))
        return false;
    }
  }
  return evaluate_group(std::move(group), send);
}

}  // namespace strom::sql
