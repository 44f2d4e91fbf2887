// write_if_matching() of upload_job.h.
#include "base/contains.h"
#include "cli/upload/upload_job.h"
#include "client/conditional_writer.h"
#include "client/lookuper.h"
#include "client/row_tag.h"
#include "model/sequence_groups.h"

namespace strom::app {

namespace {

using async::Deadline;
using async::Task;
using client::KeyBuckets;

// The row was parsed and looked up with the columns of `table`.
Status check_same_table(const model::TableInfo& table, const model::TableInfo& opened) {
  if (opened.table_id == table.table_id && opened.schema_id == table.schema_id) return {};
  return make_error(ErrorCode::kSchemaNotExist, "table {} was altered or recreated during the request; retry",
                    table.path);
}

Task<Result<std::optional<format::RowValue>>> stored_row(client::Connection* connection,
                                                         const model::TableInfo* table,
                                                         const format::RowValue* row, KeyBuckets buckets,
                                                         Deadline deadline) {
  format::RowValue key;
  for (const std::string& name : table->schema.primary_key())
    key.fields.push_back(row->fields[table->schema.index_of(name).value()]);
  const auto lookuper =
      STROM_CO_TRY(co_await client::Lookuper::open(*connection, table->path, {.buckets = buckets}, deadline));
  auto found = co_await lookuper->lookup(std::move(key), deadline);
  co_await lookuper->close();
  STROM_CO_TRY(check_same_table(*table, lookuper->table()));
  co_return found;
}

Task<Result<bool>> apply_change(client::Connection* connection, const model::TableInfo* table,
                                client::ConditionalOptions options, client::ConditionalChange change,
                                Deadline deadline) {
  const auto writer = STROM_CO_TRY(
      co_await client::ConditionalWriter::open(*connection, table->path, std::move(options), deadline));
  const Status same = check_same_table(*table, writer->table());
  Result<bool> applied = false;
  if (same.ok()) applied = co_await writer->apply(std::move(change), deadline);
  co_await writer->close();
  if (!same.ok()) co_return same.error();
  co_return applied;
}

// Sequence groups skip a write that changes nothing, which is no conflict if its condition holds.
Result<bool> is_stored_already(const UploadJob& job, const model::TableInfo& table,
                               const format::RowValue& row, admin::Session& session) {
  if (!job.if_exists || job.action == "delete" || !table.properties.contains(model::kSequenceGroupsKey))
    return false;
  const auto stored = STROM_TRY(session.run([&](Deadline until) {
    return stored_row(&session.connection(), &table, &row, KeyBuckets::kBoth, until);
  }));
  if (!stored) return false;
  const std::string tag = STROM_TRY(client::row_tag(table, *stored));
  if (!job.if_match.empty() && !contains(job.if_match, tag)) return false;
  const std::vector<model::Column>& columns = table.schema.columns();
  for (size_t i = 0; i < columns.size(); ++i) {
    const bool is_written = job.columns.empty()
                                ? !contains(table.schema.auto_increment_columns(), columns[i].name)
                                : contains(job.columns, columns[i].name);
    if (is_written && row.fields[i] != stored->fields[i]) return false;
  }
  return true;
}

// The leader reports a write that it ignores like one whose condition does not hold.
std::string_view other_cause(const UploadJob& job, const model::TableInfo& table) {
  if (job.action == "delete") {
    using enum model::DeleteBehavior;
    const auto behavior =
        table.options.delete_behavior.value_or(table.options.merge_engine ? kIgnore : kAllow);
    return behavior == kAllow ? "" : ", or the table ignores deletes";
  }
  if (job.columns.size() == table.schema.primary_key().size()) return ", or the write has only the key";
  return ", or the table's merge rules ignore the write";
}

}  // namespace

Result<std::optional<std::string>> write_if_matching(const UploadJob& job, const model::TableInfo& table,
                                                     format::RowValue row, admin::Session& session) {
  using Conflict = std::optional<std::string>;
  client::ConditionalOptions options{.columns = job.columns};
  options.writer.short_lived = true;
  options.writer.create_partitions = job.if_absent;
  client::ConditionalChange change{std::move(row), std::nullopt, job.action == "delete"};
  const auto stored_in = [&](KeyBuckets buckets) {
    return session.run([&](Deadline until) {
      return stored_row(&session.connection(), &table, &change.row, buckets, until);
    });
  };
  std::optional<format::RowValue> stored;
  if (job.if_exists) stored = STROM_TRY(stored_in(KeyBuckets::kOwn));
  if (!stored && client::has_other_buckets(table)) {
    stored = STROM_TRY(stored_in(KeyBuckets::kOther));
    change.in_other_bucket = stored.has_value();
    if (stored && job.if_absent) return Conflict("a row with this key already exists");
  }
  if (job.if_exists) {
    if (!stored) return Conflict("no row has this key");
    change.expected.emplace();
    if (!job.if_match.empty()) {
      const std::string tag = STROM_TRY(client::row_tag(table, *stored));
      if (!contains(job.if_match, tag)) return Conflict("the row has changed since it was looked up");
      for (const model::Column& column : table.schema.columns()) options.checked.push_back(column.name);
      change.expected = std::move(stored);
    }
  }
  const bool applied = STROM_TRY(session.run([&](Deadline until) {
    return apply_change(&session.connection(), &table, std::move(options), change, until);
  }));
  if (applied || STROM_TRY(is_stored_already(job, table, change.row, session))) return Conflict();
  if (job.if_absent) return Conflict("a row with this key already exists");
  return Conflict(fmt::format("the row has just been changed or deleted{}", other_cause(job, table)));
}

}  // namespace strom::app
