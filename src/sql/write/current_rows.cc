#include "sql/write/current_rows.h"

#include <algorithm>

#include "base/display_text.h"
#include "client/lake.h"
#include "client/lookuper.h"
#include "model/lake_lineage.h"
#include "sql/query_errors.h"

namespace strom::sql {

using async::Deadline;
using async::Task;
using format::RowValue;

CurrentRows::CurrentRows(const WriteControl& control, const WritePlan& plan)
    : control_(control), plan_(plan) {
  const model::TableOptions& options = plan.table.options;
  if (plan.action != WritePlan::Action::kUpdate || options.merge_engine != model::MergeEngine::kVersioned)
    return;
  const auto version = plan.table.schema.index_of(options.merge_version_column.value_or(""));
  if (version && std::ranges::count(plan.given, *version) > 0) version_ = version;
}

CurrentRows::~CurrentRows() {
  if (lookuper_ != nullptr)
    async::run_blocking(control_.source.connection.loop(), [this] { return lookuper_->close(); });
}

RowValue CurrentRows::key_of(const RowValue& row) const {
  RowValue key;
  for (const size_t position : plan_.key) key.fields.push_back(row.fields[position]);
  return key;
}

Task<Status> CurrentRows::open(Deadline deadline) {
  const model::TableInfo& table = plan_.table;
  client::Connection& connection = control_.source.connection;
  std::vector<size_t> wanted = plan_.copied;
  if (version_) wanted.push_back(*version_);
  wanted.insert(wanted.end(), plan_.key.begin(), plan_.key.end());
  client::LookupOptions options;
  for (const size_t position : wanted) options.columns.push_back(table.schema.columns()[position].name);
  lookuper_ =
      STROM_CO_TRY(co_await client::Lookuper::open(connection, table.path, std::move(options), deadline));
  if (lookuper_->table().table_id != table.table_id || lookuper_->table().schema_id != table.schema_id)
    co_return make_error(kQueryFailed, "table {} was altered or recreated during the statement", table.path);
  if (!control_.source.use_lake || !table.options.lake_enabled) co_return Status();
  client::LakeClient lake(connection);
  const model::LakeRecord record = STROM_CO_TRY(co_await lake.readable_record(table, deadline));
  lake_has_more_ =
      table.is_partitioned() || table.options.kv_ttl || model::has_lake_only_rows(record.node, false);
  co_return Status();
}

Task<Status> CurrentRows::find(const TableRows* rows, Found* found, Deadline deadline) {
  if (lookuper_ == nullptr) STROM_CO_TRY(co_await open(deadline));
  TableRows keys;
  for (const RowValue& row : *rows) keys.push_back(key_of(row));
  *found = STROM_CO_TRY(co_await lookuper_->lookup_all(std::move(keys), deadline));
  co_return Status();
}

// The query returned these keys, but their buckets do not have them. That is harmless only if another client
// has just deleted them.
Task<Status> CurrentRows::check_deleted(TableRows keys, Deadline deadline) {
  if (lake_has_more_) {
    co_return make_error(
        kQueryInvalid,
        "the row of {} with the key {} is only in the lake, where it cannot be changed, or was "
        "just deleted; narrow the condition, or use --no-lake to change what the servers hold",
        plan_.table.path, excerpt(format::debug_text(keys.front())));
  }
  const TableRows elsewhere =
      STROM_CO_TRY(co_await lookuper_->lookup_in_every_bucket(std::move(keys), deadline));
  // A key that is in its own bucket by now was inserted again.
  TableRows suspects;
  for (const RowValue& row : elsewhere)
    suspects.push_back({{row.fields.end() - std::ssize(plan_.key), row.fields.end()}});
  const Found again = STROM_CO_TRY(co_await lookuper_->lookup_all(suspects, deadline));
  for (size_t i = 0; i < again.size(); ++i) {
    if (again[i]) continue;
    co_return make_error(
        kQueryInvalid,
        "the key {} of {} is misrouted: another client hashed it to the wrong bucket; delete "
        "it with that client",
        excerpt(format::debug_text(suspects[i])), plan_.table.path);
  }
  co_return Status();
}

Status CurrentRows::check_version(const RowValue& row, const RowValue& stored) const {
  const format::Value& before = stored.fields[plan_.copied.size()];
  const format::Value& after = row.fields[*version_];
  if (before.is_null() || (!after.is_null() && std::is_gteq(format::sql_order(after, before)))) return {};
  return make_error(kQueryInvalid,
                    "version column {} cannot decrease from {} to {}: the merge engine would "
                    "ignore the update",
                    plan_.table.schema.columns()[*version_].name, format::debug_text(before),
                    format::debug_text(after));
}

Status CurrentRows::keep_changeable(TableRows& rows) {
  Found found;
  STROM_TRY(control_.run([&](Deadline until) { return find(&rows, &found, until); }));
  TableRows kept;
  TableRows missing;
  for (size_t i = 0; i < rows.size(); ++i) {
    if (!found[i]) {
      missing.push_back(key_of(rows[i]));
      continue;
    }
    if (version_) STROM_TRY(check_version(rows[i], *found[i]));
    kept.push_back(std::move(rows[i]));
  }
  rows = std::move(kept);
  if (missing.empty()) return {};
  return control_.run([&](Deadline until) { return check_deleted(std::move(missing), until); });
}

Status CurrentRows::copy_kept_columns(TableRows& rows) {
  if (plan_.copied.empty()) return {};
  Found found;
  STROM_TRY(control_.run([&](Deadline until) { return find(&rows, &found, until); }));
  TableRows kept;
  for (size_t i = 0; i < rows.size(); ++i) {
    if (!found[i] && plan_.action == WritePlan::Action::kUpdate) continue;
    for (size_t column = 0; found[i] && column < plan_.copied.size(); ++column)
      rows[i].fields[plan_.copied[column]] = std::move(found[i]->fields[column]);
    kept.push_back(std::move(rows[i]));
  }
  rows = std::move(kept);
  return {};
}

}  // namespace strom::sql
