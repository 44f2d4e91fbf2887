#include "sql/write/current_rows.h"

#include <map>

#include "base/display_text.h"
#include "client/table_keys.h"
#include "sql/query_errors.h"

namespace strom::sql {

using async::Deadline;
using async::Task;
using format::RowValue;

RowValue key_of(const WritePlan& plan, const RowValue& row) {
  RowValue key;
  key.fields.reserve(plan.key.size());
  for (const size_t position : plan.key) key.fields.push_back(row.fields[position]);
  return key;
}

CurrentRows::CurrentRows(const WriteControl& control, const WritePlan& plan, std::vector<size_t> columns,
                         client::KeyBuckets buckets)
    : control_(control), plan_(plan), columns_(std::move(columns)), buckets_(buckets) {}

CurrentRows::~CurrentRows() {
  if (lookuper_ != nullptr)
    async::run_blocking(control_.source.connection.loop(), [this] { return lookuper_->close(); });
}

Task<Status> CurrentRows::open(Deadline deadline) {
  const model::TableInfo& table = plan_.table;
  client::LookupOptions options{.buckets = buckets_};
  for (const size_t position : columns_) options.columns.push_back(table.schema.columns()[position].name);
  for (const size_t position : plan_.key) options.columns.push_back(table.schema.columns()[position].name);
  lookuper_ = STROM_CO_TRY(
      co_await client::Lookuper::open(control_.source.connection, table.path, std::move(options), deadline));
  if (lookuper_->table().table_id == table.table_id && lookuper_->table().schema_id == table.schema_id)
    co_return Status();
  co_return make_error(kQueryFailed, "table {} was altered or recreated during the statement", table.path);
}

Task<Status> CurrentRows::look_up(TableRows keys, Found* found, Deadline deadline) {
  if (lookuper_ == nullptr) STROM_CO_TRY(co_await open(deadline));
  *found = STROM_CO_TRY(co_await lookuper_->lookup_all(std::move(keys), deadline));
  co_return Status();
}

Task<Status> CurrentRows::search_buckets(TableRows keys, Deadline deadline) {
  if (lookuper_ == nullptr) STROM_CO_TRY(co_await open(deadline));
  const client::TableKeys encoder = STROM_CO_TRY(client::TableKeys::whole(plan_.table));
  std::map<std::string, TableRows> by_partition;
  for (RowValue& key : keys) {
    const std::string partition = STROM_CO_TRY(encoder.partition(key));
    by_partition[partition].push_back(std::move(key));
  }
  TableRows suspects;
  for (auto& [partition, own] : by_partition) {
    const auto elsewhere = co_await lookuper_->lookup_in_every_bucket(std::move(own), deadline);
    if (elsewhere.code() == ErrorCode::kPartitionNotExists) continue;  // Only the lake has it.
    if (!elsewhere.ok()) co_return elsewhere.error();
    for (const RowValue& row : *elsewhere)
      suspects.push_back({{row.fields.end() - std::ssize(plan_.key), row.fields.end()}});
  }
  // A key that is in its own bucket by now was inserted again.
  const Found again = STROM_CO_TRY(co_await lookuper_->lookup_all(suspects, deadline));
  for (size_t i = 0; i < again.size(); ++i) {
    if (again[i]) continue;
    // It may also have been inserted and deleted again, in which case no bucket has it any more.
    const TableRows one(1, suspects[i]);
    if (STROM_CO_TRY(co_await lookuper_->lookup_in_every_bucket(one, deadline)).empty()) continue;
    if (STROM_CO_TRY(co_await lookuper_->lookup(suspects[i], deadline))) continue;
    co_return make_error(
        kQueryInvalid,
        "the key {} of {} is misrouted: another client hashed it to the wrong bucket; delete "
        "it by its key, or with that client, and write it again",
        excerpt(format::debug_text(suspects[i])), plan_.table.path);
  }
  co_return Status();
}

Result<CurrentRows::Found> CurrentRows::find(TableRows keys) {
  Found found;
  STROM_TRY(control_.run([&](Deadline until) { return look_up(std::move(keys), &found, until); }));
  return found;
}

Result<CurrentRows::Found> CurrentRows::find_rows(const TableRows& rows) {
  TableRows keys;
  keys.reserve(rows.size());
  for (const RowValue& row : rows) keys.push_back(key_of(plan_, row));
  return find(std::move(keys));
}

Status CurrentRows::check_not_misrouted(TableRows keys) {
  if (keys.empty()) return {};
  return control_.run([&](Deadline until) { return search_buckets(std::move(keys), until); });
}

}  // namespace strom::sql
