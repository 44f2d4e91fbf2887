#include "load/column_change.h"

#include "admin/table_change.h"
#include "async/wait_list.h"
#include "base/contains.h"
#include "base/display_text.h"
#include "client/conditional_writer.h"
#include "client/kv_scanner.h"
#include "load/evolved_type.h"
#include "model/column_fit.h"
#include "model/schema_mapping.h"
#include "model/sequence_groups.h"

namespace strom::load {

using async::Deadline;
using async::Task;

namespace {

// Returns the table once a server shows its new schema.
Task<Result<model::TableInfo>> alter_and_await(client::Connection& connection, model::TableInfo table,
                                               model::ColumnChanges columns, Deadline deadline) {
  if (columns.empty()) co_return table;
  admin::TableChange change{.columns = std::move(columns)};
  // As for pipelines, an explicit `false` is the user's decision, and makes the change fail.
  if (!change.columns.modify.empty() && !table.custom_properties.contains(model::kLayoutChangesKey))
    change.properties.push_back({std::string(model::kLayoutChangesKey), "true"});
  std::vector<std::string> warnings;
  STROM_CO_TRY(co_await admin::alter_table(connection, table.path, std::move(change), warnings, deadline));
  for (const std::string& warning : warnings) fmt::print(stderr, "warning: {}\n", printable(warning));
  client::Admin admin(connection);
  while (!deadline.passed(connection.loop())) {
    model::TableInfo now = STROM_CO_TRY(co_await admin.table(table.path, deadline));
    if (now.schema_id > table.schema_id) co_return now;
    co_await async::sleep_for(connection.loop(), Millis(50));
  }
  co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the new schema of table {}",
                       table.path);
}

// Each row is written only if it is still as it was read, so that the copy undoes no other client's write.
Status copy_rows(client::KvScanner& scanner, client::ConditionalWriter& writer, const model::TableInfo& table,
                 const std::vector<std::string>& replaced, admin::Session& session) {
  Error changed{ErrorCode::kInvalidTable, "another client has changed the table; stop its writers"};
  if (scanner.table().schema_id != table.schema_id || writer.table().schema_id != table.schema_id)
    return changed;
  const std::vector<model::Column>& columns = table.schema.columns();
  std::vector<std::pair<size_t, size_t>> copies;
  for (const std::string& name : replaced) {
    const auto from = table.schema.index_of(name);
    const auto to = table.schema.index_of(model::successor_of(name));
    if (!from || !to) return changed;
    copies.emplace_back(*from, *to);
  }
  while (!scanner.finished()) {
    const auto pages = STROM_TRY(session.run([&](Deadline until) { return scanner.poll(until); }));
    std::vector<client::ConditionalChange> changes;
    for (const client::KvRows& page : pages) {
      std::vector<format::RowValue> rows = STROM_TRY(page.decode());
      for (format::RowValue& stored : rows) {
        format::RowValue row = stored;
        for (const auto& [from, to] : copies)
          row.fields[to] =
              STROM_TRY(evolved_value(stored.fields[from], columns[from].type, columns[to].type));
        if (row != stored) changes.push_back({.row = std::move(row), .expected = std::move(stored)});
      }
    }
    STROM_TRY(session.run([&](Deadline until) { return writer.write_all(std::move(changes), until); }));
  }
  STROM_TRY(session.run([&](Deadline until) { return writer.flush(until); }));
  return writer.totals().skipped > 0 ? Status(changed) : Status();
}

Status fill_successors(const model::TableInfo& table, const std::vector<std::string>& replaced,
                       admin::Session& session) {
  client::ConditionalOptions options;
  for (const model::Column& column : table.schema.columns()) options.checked.push_back(column.name);
  const auto writer = STROM_TRY(session.run([&](Deadline until) {
    return client::ConditionalWriter::open(session.connection(), table.path, options, until);
  }));
  const auto scanner = session.run([&](Deadline until) {
    return client::KvScanner::open(session.connection(), table.path, {.page_bytes = 256 << 10}, until);
  });
  const Status copied =
      scanner.ok() ? copy_rows(**scanner, *writer, table, replaced, session) : Status(scanner.error());
  if (scanner.ok()) session.run([&](Deadline) { return (*scanner)->close(); });
  session.run([&](Deadline) { return writer->close(); });
  if (copied.ok()) return {};
  return reword(
      copied.error(),
      "failed to copy column {}: {}. It is unchanged, and nothing was loaded; repeat the command, or "
      "drop the column {}",
      replaced[0], copied.error().message, model::successor_of(replaced[0]));
}

}  // namespace

Status check_retype(const model::TableInfo& table, const model::Column& column, const model::DataType& type) {
  const auto refuse = [&](std::string_view reason) {
    return make_error(ErrorCode::kInvalidTable, "--evolve cannot change column {} from {} to {}, because {}",
                      excerpt(column.name), column.type, type, reason);
  };
  if (contains(table.schema.primary_key(), column.name) || contains(table.partition_keys, column.name) ||
      contains(table.bucket_keys, column.name))
    return refuse("it is part of a key; create a new table");
  if (model::is_widening(column.type, type)) return {};
  if (!column.type.nullable) return refuse("it is NOT NULL; remove that with `strom table alter`");
  if (table.options.merge_engine || table.options.kv_ttl ||
      table.properties.contains(model::kSequenceGroupsKey))
    return refuse(
        "rows with a merge engine, sequence groups or a TTL cannot be rewritten; rename the column");
  const model::Column* left = table.schema.find(model::successor_of(column.name));
  if (left != nullptr && !model::same_value_type(left->type, type))
    return refuse(fmt::format("an interrupted change has left the column {}; drop it", excerpt(left->name)));
  return {};
}

// One ALTER TABLE cannot use a name twice, so a replacement takes three.
Result<model::TableInfo> change_columns(model::TableInfo table, const model::Schema& target,
                                        admin::Session& session) {
  model::ColumnChanges first;
  model::ColumnChanges set_aside;
  model::ColumnChanges take_over;
  std::vector<std::string> replaced;
  for (const model::Column& column : target.columns()) {
    const model::Column* old = table.schema.find(column.name);
    if (old == nullptr) {
      first.add.push_back({{column.name, column.type}});
    } else if (model::is_widening(old->type, column.type)) {
      first.modify.push_back({column.name, column.type});
    } else if (!model::same_value_type(old->type, column.type)) {
      const std::string successor = model::successor_of(column.name);
      if (table.schema.find(successor) == nullptr)
        first.add.push_back({{successor, column.type, old->comment}});
      set_aside.rename.push_back({column.name, model::replaced_name(target, column.name)});
      take_over.rename.push_back({successor, column.name});
      replaced.push_back(column.name);
    }
  }
  const auto alter = [&](const model::ColumnChanges& changes) {
    return session.run(
        [&](Deadline until) { return alter_and_await(session.connection(), table, changes, until); });
  };
  table = STROM_TRY(alter(first));
  if (table.has_primary_key() && !replaced.empty()) STROM_TRY(fill_successors(table, replaced, session));
  table = STROM_TRY(alter(set_aside));
  return alter(take_over);
}

}  // namespace strom::load
