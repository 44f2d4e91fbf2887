#include "load/column_change.h"

#include <functional>

#include <fmt/ranges.h>

#include "admin/table_change.h"
#include "async/wait_list.h"
#include "base/display_text.h"
#include "base/shell_word.h"
#include "client/conditional_writer.h"
#include "client/kv_scanner.h"
#include "client/lake.h"
#include "client/replacements.h"
#include "load/evolved_type.h"
#include "model/column_fit.h"
#include "model/column_roles.h"
#include "model/lake_lineage.h"
#include "model/schema_mapping.h"
#include "model/sequence_groups.h"

namespace strom::load {

using async::Deadline;
using async::Task;

namespace {

// The first pass copies, and the last must find nothing left to copy.
constexpr int kMaxCopyPasses = 4;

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

Error changed() {
  return {ErrorCode::kInvalidTable, "another client has changed the table; stop its writers"};
}

// Passes all rows of a primary-key table to `visit`, a page at a time.
Status scan_pages(const model::TableInfo& table, admin::Session& session,
                  const std::function<Status(std::vector<format::RowValue>)>& visit) {
  const auto scanner = STROM_TRY(session.run([&](Deadline until) {
    return client::KvScanner::open(session.connection(), table.path, {.page_bytes = 256 << 10}, until);
  }));
  const auto read_all = [&]() -> Status {
    if (scanner->columns().size() != table.schema.columns().size() ||
        model::changes_layout(table.schema, scanner->table().schema))
      return changed();
    while (!scanner->finished()) {
      const auto pages = STROM_TRY(session.run([&](Deadline until) { return scanner->poll(until); }));
      for (const client::KvRows& page : pages) STROM_TRY(visit(STROM_TRY(page.decode())));
    }
    return {};
  };
  const Status scanned = read_all();
  session.run([&](Deadline) { return scanner->close(); });
  return scanned;
}

std::string successor_in_the_way(const model::Column& successor) {
  return fmt::format(
      "it needs the name of column {}; rename that, or drop it if an interrupted change has left it",
      excerpt(successor.name));
}

// Returns an empty string if the new type holds every stored value, and the copy would overwrite no other.
Result<std::string> why_values_do_not_copy(const model::TableInfo& table, const model::Column& column,
                                           const model::DataType& type, admin::Session& session) {
  const size_t from = table.schema.index_of(column.name).value();
  const auto to = table.schema.index_of(model::successor_of(column.name));
  std::string obstacle;
  const Status scanned = scan_pages(table, session, [&](const std::vector<format::RowValue>& rows) -> Status {
    for (const format::RowValue& row : rows) {
      const Result<format::Value> value = evolved_value(row.fields[from], column.type, type);
      if (!value.ok()) {
        obstacle = value.error().message;
      } else if (to && !row.fields[*to].is_null() && row.fields[*to] != *value) {
        obstacle = successor_in_the_way(table.schema.columns()[*to]);
      }
      if (!obstacle.empty()) return Error{ErrorCode::kInvalidTable, obstacle};
    }
    return {};
  });
  if (obstacle.empty()) STROM_TRY(Status(scanned));
  return obstacle;
}

// Copies the replaced columns of a primary-key table to their successors. It knows them by position, which
// the renames keep.
class ColumnCopy {
 public:
  // The table has the successors. `replaced` and the session outlive the copy.
  ColumnCopy(model::TableInfo table, const std::vector<std::string>& replaced, admin::Session& session)
      : table_(std::move(table)), replaced_(replaced), session_(session) {}

  // Each row is written only if it is still as it was read, so that the copy undoes no other client's write.
  Status fill() {
    client::ConditionalOptions options;
    for (const model::Column& column : table_.schema.columns()) options.checked.push_back(column.name);
    const auto writer = STROM_TRY(session_.run([&](Deadline until) {
      return client::ConditionalWriter::open(session_.connection(), table_.path, options, until);
    }));
    const Status copied = copy_until_complete(*writer);
    session_.run([&](Deadline) { return writer->close(); });
    return copied;
  }

  // Fails if a row's successors differ from the columns that they replace.
  Status verify() {
    if (STROM_TRY(scan(nullptr)) != 0) return changed();
    if (doubtful_ > 0) {
      fmt::print(stderr,
                 "warning: another client wrote to {} during the change; {} of the replaced values are null "
                 "in the old column only, so check that it did not mean to clear them\n",
                 table_.path, doubtful_);
    }
    return {};
  }

 private:
  Status copy_until_complete(client::ConditionalWriter& writer) {
    if (writer.table().schema_id != table_.schema_id) return changed();
    for (int pass = 0; pass < kMaxCopyPasses; ++pass) {
      if (STROM_TRY(scan(&writer)) == 0) return {};
      STROM_TRY(session_.run([&](Deadline until) { return writer.flush(until); }));
    }
    return changed();
  }

  // Returns the number of rows with an outdated successor. They are corrected if there is a writer.
  Result<size_t> scan(client::ConditionalWriter* writer) {
    const std::vector<model::Column>& columns = table_.schema.columns();
    std::vector<std::pair<size_t, size_t>> copies;
    for (const std::string& name : replaced_) {
      const auto from = table_.schema.index_of(name);
      const auto to = table_.schema.index_of(model::successor_of(name));
      if (!from || !to) return changed();
      copies.emplace_back(*from, *to);
    }
    size_t outdated = 0;
    STROM_TRY(scan_pages(table_, session_, [&](std::vector<format::RowValue> rows) -> Status {
      std::vector<client::ConditionalChange> changes;
      for (format::RowValue& stored : rows) {
        format::RowValue row = stored;
        for (const auto& [from, to] : copies) {
          // After the renames, writers fill only the successor.
          if (writer == nullptr && stored.fields[from].is_null()) {
            doubtful_ += stored.fields[to].is_null() ? 0 : 1;
            continue;
          }
          row.fields[to] =
              STROM_TRY(evolved_value(stored.fields[from], columns[from].type, columns[to].type));
        }
        if (row != stored) changes.push_back({.row = std::move(row), .expected = std::move(stored)});
      }
      outdated += changes.size();
      if (writer == nullptr) return {};
      STROM_TRY(session_.run([&](Deadline until) { return writer->write_all(std::move(changes), until); }));
      return {};
    }));
    return outdated;
  }

  const model::TableInfo table_;
  const std::vector<std::string>& replaced_;
  admin::Session& session_;
  size_t doubtful_ = 0;
};

// The copy reads only the servers' rows. A partition can expire at any time, and its rows stay in the lake.
Task<Result<bool>> lake_may_have_more_rows(client::Connection& connection, model::TableInfo table,
                                           Deadline deadline) {
  if (table.options.lake_enabled && table.is_partitioned()) co_return true;
  client::LakeClient lake(connection);
  const auto record = STROM_CO_TRY(co_await lake.readable_record(table, deadline));
  // A disabled lake shows its rows again once it is enabled.
  co_return model::has_lake_only_rows(record.node, false) ||
      (table.is_partitioned() && record.node.latest() != nullptr);
}

// The copy does not reach the rows that are kept for an undo.
Task<Result<bool>> undo_may_return_rows(client::Connection& connection, model::TablePath path,
                                        Deadline deadline) {
  const auto kept = co_await client::list_replacements(connection, std::move(path), deadline);
  if (kept.code() == ErrorCode::kUnsupportedVersion) co_return false;
  if (!kept.ok()) co_return kept.error();
  co_return !kept->empty();
}

}  // namespace

Status check_retype(const model::TableInfo& table, const model::Column& column, const model::DataType& type,
                    admin::Session& session) {
  const auto refuse = [&](std::string_view reason) {
    return make_error(ErrorCode::kInvalidTable, "--evolve cannot change column {} from {} to {}, because {}",
                      excerpt(column.name), column.type, type, reason);
  };
  if (const auto role = model::fixed_column_role(table, column.name))
    return refuse(fmt::format("it is {}; create a new table", *role));
  if (table.options.lake_enabled) {
    client::LakeClient lake(session.connection());
    const auto status =
        STROM_TRY(session.run([&](Deadline until) { return lake.status(table.path, until); }));
    if (!status.builtin)
      return refuse(
          "with strom.lake.tiering=external a lake table can only gain columns; create a new table");
  }
  if (model::is_widening(column.type, type)) {
    if (column.agg_function) return refuse("it is aggregated; create a new table");
    const model::Properties& own = table.custom_properties;
    if (own.contains(model::kLayoutChangesKey) && !model::allows_layout_changes(own))
      return refuse(fmt::format("{} is false; reset that first", model::kLayoutChangesKey));
    return {};
  }
  if (const auto key = model::property_naming(table, column.name))
    return refuse(fmt::format("it is named in the property '{}'; change that first", *key));
  if (!column.type.nullable) return refuse("it is NOT NULL; remove that with `strom table alter`");
  if (table.options.merge_engine || table.options.kv_ttl ||
      table.properties.contains(model::kSequenceGroupsKey))
    return refuse(
        "rows with a merge engine, sequence groups or a TTL cannot be rewritten; rename the column");
  const model::Column* left = table.schema.find(model::successor_of(column.name));
  if (left != nullptr && (!model::same_value_type(left->type, type) || !table.has_primary_key()))
    return refuse(successor_in_the_way(*left));
  const auto ask_lake = [&](Deadline until) {
    return lake_may_have_more_rows(session.connection(), table, until);
  };
  if (!table.has_primary_key()) return {};
  if (STROM_TRY(session.run(ask_lake))) {
    return refuse(
        "rows that only the lake has, such as those of expired partitions, would be null in it; rebuild the "
        "table with CREATE OR REPLACE TABLE … AS SELECT");
  }
  const auto ask_kept = [&](Deadline until) {
    return undo_may_return_rows(session.connection(), table.path, until);
  };
  if (STROM_TRY(session.run(ask_kept))) {
    return refuse(fmt::format(
        "the rows that an undo can return would be null in it; give them up with `strom table purge {}`",
        table.path));
  }
  const std::string obstacle = STROM_TRY(why_values_do_not_copy(table, column, type, session));
  return obstacle.empty() ? Status() : refuse(obstacle);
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
  const bool copies = table.has_primary_key() && !replaced.empty();
  ColumnCopy copy(table, replaced, session);
  if (const Status copied = copies ? copy.fill() : Status(); !copied.ok()) {
    return reword(
        copied.error(),
        "failed to copy column {}: {}. It is unchanged, and nothing was loaded; correct that and repeat the "
        "command, or drop the unfinished column with `strom table alter {} --set {}=true --drop-column {}`",
        replaced[0], copied.error().message, table.path, model::kLayoutChangesKey,
        single_quoted(model::successor_of(replaced[0])));
  }
  table = STROM_TRY(alter(set_aside));
  table = STROM_TRY(alter(take_over));
  const Status verified = copies ? copy.verify() : Status();
  if (verified.ok()) return table;
  std::vector<std::string> pairs;
  pairs.reserve(set_aside.rename.size());
  for (const auto& [name, aside] : set_aside.rename) pairs.push_back(fmt::format("{} with {}", name, aside));
  return reword(verified.error(),
                "failed to verify the replaced columns: {}. Nothing was loaded, and recent writes may be "
                "only in the old columns; compare {}, correct the rows that differ, and repeat the command",
                verified.error().message, fmt::join(pairs, ", "));
}

}  // namespace strom::load
