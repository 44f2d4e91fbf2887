#include "sql/write/removals.h"

#include <arrow/record_batch.h>

#include "base/parse_integer.h"
#include "client/truncation.h"
#include "scan/union_scan.h"
#include "sql/write/change_rows.h"
#include "sql/write/exact_predicate.h"
#include "sql/write/kept_partitions.h"
#include "sql/write/protected_write.h"
#include "sql/write/row_statements.h"
#include "sql/write/write_plan.h"

namespace strom::sql {

using async::Deadline;
using model::TableInfo;

namespace {

template <class T>
async::Task<Status> store_result(async::Task<Result<T>> task, T* result) {
  *result = STROM_CO_TRY(co_await std::move(task));
  co_return Status();
}

void warn_of_removal(const scan::Source& source, const std::string& text) {
  if (source.warn) source.warn(text);
}

// DuckDB's own errors come first, since the condition may simply be wrong.
Result<client::LakeRemoval> removal_of(StatementContext& context, const ClusterStatement& statement) {
  const TableInfo& table = *statement.table;
  const auto& change = std::get<ChangeStatement>(statement.body);
  const auto unsupported = [&](const Error& reason) {
    if (reason.code != kQueryInvalid) return reason;
    return make_error(kQueryInvalid,
                      "cannot delete rows from the lake of {}: {}; compare columns with constants, as in "
                      "WHERE id IN (1, 2) AND day < DATE '2030-01-01'",
                      table.path, reason.message);
  };
  if (!change.from.empty() || !statement.head.with.empty())
    return unsupported({kQueryInvalid, "the statement has a join or a WITH clause"});
  client::LakeRemoval removal{table};
  if (!change.condition.empty()) {
    if (auto bound = context.describe_query(selection_query(table, change)); !bound.ok()) {
      const std::string& message = bound.error().message;
      return Error{bound.code(), message.substr(0, message.rfind("\n\nLINE "))};
    }
    auto predicate = exact_predicate(context, table, change);
    if (!predicate.ok()) return unsupported(predicate.error());
    removal.where = *std::move(predicate);
  }
  return removal;
}

// An overwrite has its own remedy, because its query may read the rows that it has removed.
std::string_view removal_remedy(const ClusterStatement& statement) {
  return statement.head.overwrite ? "" : "; repeat the statement";
}

Result<int64_t> truncate_log_table(StatementContext& context, const ClusterStatement& statement) {
  const TableInfo& table = *statement.table;
  const scan::Source& source = context.catalog().source();
  STROM_TRY(run_long_call(
      context, [&](Deadline until) { return client::check_truncation(source.connection, table, until); }));
  // Compaction and transactions leave offsets without a row. The user may lack the right to count.
  std::optional<int64_t> counted;
  if (table.is_topic() && !table.options.lake_enabled) {
    const auto count =
        query_string(context, fmt::format("SELECT count(*)::VARCHAR FROM ({})", selection_query(table, {})));
    if (count.ok()) counted = parse_integer<int64_t>(*count);
  }
  int64_t rows = 0;
  const Status truncated = run_long_call(context, [&](Deadline until) {
    return store_result(client::truncate_table(source.connection, table, until), &rows);
  });
  if (!truncated.ok())
    return in_context(truncated.error(), "{} may be partly truncated{}", table.path,
                      removal_remedy(statement));
  warn_of_disabled_lake(source, table);
  return counted.value_or(rows);
}

Status check_log_deletion(const ClusterStatement& statement) {
  const TableInfo& table = *statement.table;
  if (table.options.lake_enabled || statement.head.verb == StatementHead::Verb::kTruncate) return {};
  return make_error(kQueryInvalid,
                    "{} has neither a primary key nor a lake, and is append-only; use TRUNCATE or INSERT "
                    "OVERWRITE, or drop a partition",
                    table.path);
}

Result<int64_t> delete_log_rows(StatementContext& context, const ClusterStatement& statement) {
  const TableInfo& table = *statement.table;
  const scan::Source& source = context.catalog().source();
  STROM_TRY(check_log_deletion(statement));
  STROM_TRY(check_lake_is_used(source, table));
  if (statement.head.verb == StatementHead::Verb::kTruncate) return truncate_log_table(context, statement);
  const client::LakeRemoval removal = STROM_TRY(removal_of(context, statement));
  STROM_TRY(check_removal(context, removal));
  const auto removed = run_removal(context, removal);
  if (!removed.ok())
    return in_context(removed.error(), "the rows may or may not be deleted; repeat the statement");
  if (removed->log_has_rows) {
    warn_of_removal(source,
                    fmt::format("queries of {} no longer return the rows, but its subscribers still get "
                                "the records until they expire from the log ({})",
                                table.path, model::kLogTtlKey));
  }
  return removed->rows;
}

// A statement that cannot remove rows from the lake fails only if it selects a row that needs that.
Result<int64_t> delete_keyed_rows(StatementContext& context, const ClusterStatement& statement) {
  const TableInfo& table = *statement.table;
  const scan::Source& source = context.catalog().source();
  const bool purge = std::get<ChangeStatement>(statement.body).purge;
  if (purge) STROM_TRY(check_lake_is_used(source, table));
  if (purge) warn_of_disabled_lake(source, table);
  STROM_TRY(WritePlan::make(table, WritePlan::Action::kDelete, {}));
  if (!table.options.lake_enabled || (!purge && !STROM_TRY(lake_may_have_more(source, table))))
    return write_rows(context, statement);
  const Result<client::LakeRemoval> removal = removal_of(context, statement);
  if (!removal.ok() && purge) return removal.error();
  if (!removal.ok()) return write_rows(context, statement, {.lake_only_reason = removal.error().message});
  bool removes = false;
  const auto require_removal = [&] {
    return std::exchange(removes, true) ? Status() : check_removal(context, *removal);
  };
  if (purge) STROM_TRY(require_removal());
  // Only a statement that can erase hidden expired rows sees them. It has no subquery, which would too.
  context.catalog().read_newest(table.path, true);
  const int64_t deleted = STROM_TRY(write_rows(context, statement, {.on_lake_only = require_removal}));
  if (!removes) return deleted;
  const auto removed = run_removal(context, *removal);
  if (!removed.ok()) {
    return in_context(removed.error(), "{} rows were deleted on the servers, but the lake may have more{}",
                      deleted, removal_remedy(statement));
  }
  // The leaders of the historical partition delete rows of the lake too, and no lock orders the two.
  if (removed->rows > 0 && table.options.lake_historical_partition && !statement.head.overwrite) {
    warn_of_removal(source, fmt::format("{} of the counted rows were removed from the lake of {} directly; a "
                                        "concurrent DELETE on an expired partition may count them too",
                                        removed->rows, table.path));
  }
  return deleted + removed->rows;
}

// It runs even if no row was deleted, since an earlier statement or another client may have deleted it.
Status purge_server_copies(StatementContext& context, const TableInfo& table) {
  const scan::Source& source = context.catalog().source();
  if (table.has_primary_key()) {
    const Status purged = source.ask([&](client::Admin&, Deadline until) {
      return client::purge_deleted_rows(source.connection, table.path, until);
    });
    if (purged.code() == ErrorCode::kUnsupportedVersion) {
      warn_of_removal(
          source,
          fmt::format("the KV stores of {} keep deleted values; upgrade the servers and repeat the statement",
                      table.path));
      return {};
    }
    if (!purged.ok())
      return in_context(purged.error(),
                        "the rows were deleted, but KV stores may keep their values; repeat the statement");
  }
  if (!table.is_topic() && (!table.has_log_ttl() || table.keeps_overdue_records()) &&
      !(table.options.lake_enabled && table.options.lake_release_log_after)) {
    warn_of_removal(source, fmt::format("the log of {0} keeps the deleted values without a deadline; to set "
                                        "one, run `strom table alter {0} --set {1}=7d`",
                                        table.path, model::kLogTtlKey));
  }
  return {};
}

Result<int64_t> count_partition_rows(StatementContext& context, const TableInfo& table,
                                     const model::PartitionSpec& spec) {
  const auto scan = STROM_TRY(scan::UnionScan::open(
      context.catalog().source(), {.table = table, .partitions = spec, .with_expired_rows = true},
      &context.catalog().cancelled()));
  int64_t rows = 0;
  STROM_TRY(scan->read(1, [&](const columnar::Batch& batch) -> Result<bool> {
    rows += batch->num_rows();
    return true;
  }));
  return rows;
}

// The user may lack the right or the credentials to count the rows.
void warn_of_kept_rows(StatementContext& context, const TableInfo& table, const model::PartitionSpec& spec) {
  const scan::Source& source = context.catalog().source();
  const Result<int64_t> rows = source.use_lake ? count_partition_rows(context, table, spec) : int64_t{-1};
  if (rows.ok() && *rows == 0) return;
  const std::string kept =
      !rows.ok() || *rows < 0 ? "the tiered rows" : fmt::format("{} {}", *rows, *rows == 1 ? "row" : "rows");
  warn_of_removal(source,
                  fmt::format("the lake keeps {} of partition {} of {} as last tiered{}; to remove them, add "
                              "PURGE to the statement",
                              kept, spec.to_string(), table.path,
                              scan::hides_expired_rows(table) ? "" : ", and queries still return them"));
}

// Returns nothing if the statement must go on without the servers' protection.
Result<std::optional<int64_t>> truncate_protected(StatementContext& context, const TableInfo& table) {
  const scan::Source& source = context.catalog().source();
  // Without the lake, only the servers' rows of a primary-key table are deleted.
  if (!check_lake_is_used(source, table).ok()) return std::optional<int64_t>();
  const WriteControl control{source, &context.catalog().cancelled()};
  std::optional<int64_t> counted;
  if (table.has_primary_key()) {
    STROM_TRY(WritePlan::make(table, WritePlan::Action::kDelete, {}));
    // The servers count only the rows that they have.
    if (table.options.lake_enabled) {
      const Result<int64_t> rows = count_partition_rows(context, table, {});
      STROM_TRY(control.check_running());
      if (!rows.ok()) return write_failure(rows.error());
      counted = *rows;
    }
  }
  ProtectedWrite refill(control, table, {}, false);
  const std::optional<int64_t> rows = STROM_TRY(refill.truncate());
  if (!rows) refill.warn_of_obstacle("");
  if (rows) warn_of_disabled_lake(source, table);
  if (!rows || counted || *rows >= 0) return rows && counted ? counted : rows;
  warn_of_removal(
      source,
      fmt::format("the servers have not counted the removed rows of {}, so the result is 0", table.path));
  return std::optional<int64_t>(0);
}

}  // namespace

bool deletes_rows(const ClusterStatement& statement) {
  return statement.head.verb == StatementHead::Verb::kDelete ||
         statement.head.verb == StatementHead::Verb::kTruncate;
}

Result<int64_t> delete_rows(StatementContext& context, const ClusterStatement& statement) {
  const TableInfo& table = *statement.table;
  const scan::Source& source = context.catalog().source();
  const auto* change = std::get_if<ChangeStatement>(&statement.body);
  const bool purge = change != nullptr && change->purge;
  if (statement.head.verb == StatementHead::Verb::kTruncate && !statement.head.overwrite && !purge &&
      !table.is_topic()) {
    if (const std::optional<int64_t> rows = STROM_TRY(truncate_protected(context, table))) return *rows;
  }
  const KeptPartitions kept(source, table, purge || table.options.lake_enabled);
  const int64_t rows = STROM_TRY(table.has_primary_key() ? delete_keyed_rows(context, statement)
                                                         : delete_log_rows(context, statement));
  if (purge) STROM_TRY(purge_server_copies(context, table));
  // Nothing is kept any more, so a second pass sees every partition.
  if (purge && STROM_TRY(kept.has_any_returned())) return rows + STROM_TRY(delete_rows(context, statement));
  kept.warn_of_deleted();
  return rows;
}

Result<columnar::SchemaPtr> parameters_of_deletion(StatementContext& context,
                                                   const ClusterStatement& statement) {
  if (statement.table->has_primary_key()) return parameters_of_write(context, statement);
  STROM_TRY(check_log_deletion(statement));
  const auto& change = std::get<ChangeStatement>(statement.body);
  // The execution explains why a join is refused.
  if (change.condition.empty() || !change.from.empty() || !statement.head.with.empty())
    return arrow::schema(arrow::FieldVector());
  return STROM_TRY(context.describe_query(selection_query(*statement.table, change))).parameters;
}

bool drops_partition(const ClusterStatement& statement) {
  const auto* alter = std::get_if<AlterTableStatement>(&statement.body);
  return alter != nullptr && alter->drop_partition && statement.table;
}

Status drop_partition(StatementContext& context, const ClusterStatement& statement) {
  const TableInfo& table = *statement.table;
  const scan::Source& source = context.catalog().source();
  const auto& alter = std::get<AlterTableStatement>(statement.body);
  const model::PartitionSpec spec = STROM_TRY(spelled_partition(table, *alter.drop_partition));
  if (!alter.purge || !table.options.lake_enabled) {
    const Status dropped = change_schema(context.catalog(), statement);
    const bool is_valid =
        model::resolve_partition(table.path, table.partition_keys, spec, model::PartitionUse::kExisting).ok();
    if (table.options.lake_enabled && is_valid && (dropped.ok() || dropped.code() == kQueryInvalid))
      warn_of_kept_rows(context, table, spec);
    if (dropped.ok()) warn_of_disabled_lake(source, table);
    return dropped;
  }
  STROM_TRY(check_lake_is_used(source, table));
  client::PartitionPurge purge;
  STROM_TRY(run_long_call(context, [&](Deadline until) {
    return store_result(client::purge_partition(source.connection, table, spec, until), &purge);
  }));
  if (!purge.dropped && purge.lake_rows == 0 && !alter.conditional) {
    warn_of_removal(source, fmt::format("neither the servers nor the lake have partition {} of {}",
                                        spec.to_string(), table.path));
  }
  return {};
}

Result<model::PartitionSpec> spelled_partition(const TableInfo& table, model::PartitionSpec spec) {
  const std::vector<model::Column>& columns = table.schema.columns();
  for (auto& [key, value] : spec.entries) key = columns[STROM_TRY(find_sql_column(columns, key))].name;
  return spec;
}

Status check_lake_is_used(const scan::Source& source, const TableInfo& table) {
  if (source.use_lake || !table.options.lake_enabled) return {};
  return make_error(kQueryInvalid, "the statement removes rows from the lake of {}; run it without --no-lake",
                    table.path);
}

void warn_of_disabled_lake(const scan::Source& source, const TableInfo& table) {
  if (table.options.lake_enabled) return;
  const auto warning = source.ask([&](client::Admin&, Deadline until) {
    return client::kept_rows_warning(source.connection, table, "", until);
  });
  if (warning) warn_of_removal(source, *warning);
}

Status run_long_call(StatementContext& context, const WriteControl::Call& call) {
  const WriteControl control{context.catalog().source(), &context.catalog().cancelled()};
  STROM_TRY(control.check_running());
  return control.run([&](Deadline until) {
    return call(Deadline::after(control.source.connection.loop(), client::kRemovalTimeout, until.stop));
  });
}

Status check_removal(StatementContext& context, const client::LakeRemoval& removal) {
  const WriteControl control{context.catalog().source(), &context.catalog().cancelled()};
  return control.run(
      [&](Deadline until) { return client::check_lake_removal(control.source.connection, removal, until); });
}

Result<client::LakeRemovalResult> run_removal(StatementContext& context, const client::LakeRemoval& removal) {
  client::Connection& connection = context.catalog().source().connection;
  client::LakeRemovalResult result;
  STROM_TRY(run_long_call(context, [&](Deadline until) {
    return store_result(client::remove_from_lake(connection, removal, until), &result);
  }));
  return result;
}

Status remove_partitions(StatementContext& context, const client::LakeRemoval& removal) {
  const scan::Source& source = context.catalog().source();
  client::EmptiedPartitions emptied;
  STROM_TRY(run_long_call(context, [&](Deadline until) {
    return store_result(client::empty_lake_partitions(source.connection, removal, until), &emptied);
  }));
  if (emptied.is_complete) return {};
  warn_of_removal(
      source,
      fmt::format("late rows keep arriving in {}, and partial updates among them may keep old values; "
                  "stop their writers, and overwrite the partition from a copy or its source",
                  removal.table.path));
  return {};
}

}  // namespace strom::sql
