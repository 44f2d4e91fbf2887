#include "sql/write/change_rows.h"

#include <algorithm>
#include <unordered_set>

#include "base/contains.h"
#include "base/display_text.h"
#include "client/lake_record.h"
#include "client/writer_options.h"
#include "model/lake_lineage.h"
#include "sql/query_errors.h"
#include "sql/write/change_inputs.h"
#include "sql/write/change_writer.h"
#include "sql/write/conflicts.h"
#include "sql/write/statement_rows.h"

namespace strom::sql {

namespace {

// The pause before a conflict is evaluated again is random, and its bound doubles up to this.
constexpr Millis kMaxConflictPause{128};
// If more selected keys than this are missing from the servers, they were not all just deleted.
constexpr size_t kMaxMissingKeys = 100'000;

// The versioned merge engine would ignore a row whose version is below the stored one.
Status check_versions(const WritePlan& plan, const TableRows& rows) {
  const model::TableInfo& table = plan.table;
  if (plan.action != WritePlan::Action::kUpdate ||
      table.options.merge_engine != model::MergeEngine::kVersioned)
    return {};
  const auto version = table.schema.index_of(table.options.merge_version_column.value_or(""));
  if (!version || !contains(plan.given, *version) || !contains(plan.read, *version)) return {};
  const size_t stored = table.schema.columns().size() +
                        static_cast<size_t>(std::ranges::find(plan.read, *version) - plan.read.begin());
  for (const format::RowValue& row : rows) {
    const format::Value& before = row.fields[stored];
    const format::Value& after = row.fields[*version];
    if (before.is_null() || (!after.is_null() && std::is_gteq(format::sql_order(after, before)))) continue;
    return make_error(
        kQueryInvalid,
        "version column {} cannot decrease from {} to {}: the merge engine would ignore the update",
        table.schema.columns()[*version].name, format::debug_text(before), format::debug_text(after));
  }
  return {};
}

async::Task<Status> pause_after_conflict(client::Connection* connection, Millis bound) {
  const auto nanos = static_cast<uint64_t>(async::Duration(bound).count());
  co_await connection->pause(async::Duration(connection->random() % nanos), async::Deadline{});
  co_return Status();
}

class ChangeRun {
 public:
  ChangeRun(StatementContext& context, const ClusterStatement& statement, const WriteControl& control,
            const WritePlan& plan, const ChangeOptions& options)
      : context_(context),
        statement_(statement),
        control_(control),
        plan_(plan),
        options_(options),
        can_repeat_(!reads_stream(statement.head, std::get<ChangeStatement>(statement.body))),
        writer_(control, plan),
        existing_(control, plan, {}) {}

  bool has_overflowed() const { return writer_.has_overflowed(); }
  int64_t selected() const { return selected_; }

  Result<WriteOutcome> run(size_t batch_bytes) {
    // A missing right should not be found only after a long query.
    STROM_TRY(writer_.open(batch_bytes));
    lake_has_more_ = STROM_TRY(lake_may_have_more(control_.source, plan_.table));
    return writer_.finish(change_all());
  }

 private:
  using Keys = std::unordered_set<std::string>;

  // Whether the selected keys are looked up before any row is sent. Otherwise the leaders find missing ones.
  bool looks_first() const { return lake_has_more_ || !writer_.is_conditional(); }

  Status change_all() {
    // With __bucket in its condition, a statement may mean only one of two equal rows.
    const bool in_both = plan_.action == WritePlan::Action::kDelete &&
                         client::has_other_buckets(plan_.table) && !looks_first() &&
                         !reads_metadata_columns(std::get<ChangeStatement>(statement_.body));
    if (in_both) writer_.delete_in_both_buckets();
    Conflicts conflicts(context_, statement_, control_, plan_,
                        {options_.utc, options_.limits, !looks_first(),
                         in_both ? client::KeyBuckets::kBoth : client::KeyBuckets::kOwn});
    const auto send = [&](TableRows rows) -> Status {
      STROM_TRY(check_versions(plan_, rows));
      return conflicts.add(STROM_TRY(writer_.write(std::move(rows))));
    };
    STROM_TRY(send_selected(send));
    const Clock& clock = control_.source.runtime.clock();
    int64_t fewest = INT64_MAX;
    int64_t progress_ns = 0;
    for (Millis pause(1);; pause = std::min(2 * pause, kMaxConflictPause)) {
      STROM_TRY(conflicts.add(STROM_TRY(writer_.flush())));
      const int64_t count = conflicts.count();
      if (count == 0) return {};
      if (count < fewest) progress_ns = clock.monotonic_ns();
      fewest = std::min(fewest, count);
      if (async::Duration(clock.monotonic_ns() - progress_ns) >= control_.source.timeout) {
        return make_error(kQueryFailed,
                          "{} of {} could not be changed: other writers kept changing {} for {} s",
                          counted(count), plan_.table.path, count == 1 ? "it" : "them",
                          std::chrono::duration<double>(control_.source.timeout).count());
      }
      STROM_TRY(control_.run(
          [&](async::Deadline) { return pause_after_conflict(&control_.source.connection, pause); }));
      if (STROM_TRY(conflicts.evaluate(send))) continue;
      if (writer_.applied() > 0 || !can_repeat_) {
        return make_error(kQueryFailed,
                          "another writer changed {} of {} during the statement, which cannot evaluate a row "
                          "again because {}",
                          counted(count), plan_.table.path, conflicts.why());
      }
      STROM_TRY(send_selected(send));  // It has written nothing, so it can start over.
    }
  }

  static std::string counted(int64_t rows) { return fmt::format("{} {}", rows, rows == 1 ? "row" : "rows"); }

  // A key that the query returns and the servers lack is only in the lake, or was deleted in between. A
  // second query tells which, since it returns only the former again.
  Status send_selected(const Conflicts::Send& send) {
    Keys missing;
    std::optional<StagedRows> staged(std::in_place, plan_, options_.limits);
    STROM_TRY(select(*staged, [&](const format::RowValue& key) -> Status {
      missing.insert(format::debug_text(key));
      return can_repeat_ && missing.size() <= kMaxMissingKeys ? Status() : only_in_lake(key);
    }));
    if (!missing.empty()) {
      staged.emplace(plan_, options_.limits);
      STROM_TRY(select(*staged, [&](const format::RowValue& key) {
        return missing.contains(format::debug_text(key)) ? only_in_lake(key) : Status();
      }));
    }
    for (TableRows rows = STROM_TRY(staged->next()); !rows.empty(); rows = STROM_TRY(staged->next()))
      STROM_TRY(send(std::move(rows)));
    return {};
  }

  using OnMissing = std::function<Status(const format::RowValue& key)>;

  Status select(StagedRows& staged, const OnMissing& on_missing) {
    StatementRows result = STROM_TRY(open_rows(context_, statement_));
    RowConverter converter = STROM_TRY(RowConverter::make(plan_, std::move(result.targets), options_.utc));
    converter.warn_with(control_.source.warn);
    selected_ = 0;
    return converter.convert_all(result.batches, [&](TableRows rows) -> Status {
      STROM_TRY(control_.check_running());
      if (looks_first()) STROM_TRY(keep_existing(rows, on_missing));
      STROM_TRY(check_versions(plan_, rows));
      selected_ += std::ssize(rows);
      return staged.add(rows);
    });
  }

  Status keep_existing(TableRows& rows, const OnMissing& on_missing) {
    const CurrentRows::Found found = STROM_TRY(existing_.find_rows(rows));
    TableRows kept;
    TableRows missing;
    for (size_t i = 0; i < rows.size(); ++i) {
      if (found[i]) {
        kept.push_back(std::move(rows[i]));
      } else {
        missing.push_back(key_of(plan_, rows[i]));
      }
    }
    rows = std::move(kept);
    if (missing.empty()) return {};
    if (!lake_has_more_) return existing_.check_not_misrouted(std::move(missing));
    if (options_.on_lake_only) {
      STROM_TRY(existing_.check_not_misrouted(std::move(missing)));
      return options_.on_lake_only();
    }
    for (const format::RowValue& key : missing) STROM_TRY(on_missing(key));
    return {};
  }

  Status only_in_lake(const format::RowValue& key) const {
    if (!options_.lake_only_reason.empty()) {
      return make_error(kQueryInvalid, "the row with the key {} is only in the lake; {}",
                        excerpt(format::debug_text(key)), options_.lake_only_reason);
    }
    return make_error(
        kQueryInvalid,
        "the row of {} with the key {} is only in the lake, where it cannot be changed; narrow the "
        "condition, or use --no-lake to change what the servers hold",
        plan_.table.path, excerpt(format::debug_text(key)));
  }

  StatementContext& context_;
  const ClusterStatement& statement_;
  const WriteControl& control_;
  const WritePlan& plan_;
  const ChangeOptions& options_;
  const bool can_repeat_;  // The query can run a second time.
  ChangeWriter writer_;
  CurrentRows existing_;
  bool lake_has_more_ = false;
  int64_t selected_ = 0;  // The last query found this many rows on the servers.
};

}  // namespace

Result<bool> lake_may_have_more(const scan::Source& source, const model::TableInfo& table) {
  if (!source.use_lake || !table.options.lake_enabled) return false;
  const auto node = source.ask([&](client::Admin&, async::Deadline until) {
    return client::read_lake_node(source.connection, table, until);
  });
  if (!node.ok()) return write_failure(node.error());
  if (table.has_primary_key() && node->may_outlive_state()) {
    if (source.warn) {
      source.warn(
          fmt::format("since an accepted loss, the lake of {} may have later rows than the servers, "
                      "whose rows this statement changes; {}",
                      table.path, model::lake_repair_advice(table.path)));
    }
    return true;
  }
  return table.is_partitioned() || table.options.kv_ttl || model::has_lake_only_rows(*node, false);
}

Result<WriteOutcome> change_rows(StatementContext& context, const ClusterStatement& statement,
                                 const WriteControl& control, const ChangeOptions& options) {
  const WritePlan plan = STROM_TRY(plan_of(statement, *statement.table, {}));
  const auto& body = std::get<ChangeStatement>(statement.body);
  // Only these statements can start over, since a condition may select other rows the second time.
  const bool deletes_all =
      plan.action == WritePlan::Action::kDelete && body.condition.empty() && body.from.empty();
  size_t bytes = client::WriterOptions().batch_bytes;
  ChangeRun first(context, statement, control, plan, options);
  const WriteOutcome begun = STROM_TRY(first.run(bytes));
  if (!deletes_all || !first.has_overflowed()) return begun;
  // The old rows are too large for one changelog batch, so the rest is deleted in smaller ones.
  constexpr size_t kBatchDivisor = 128;
  while (true) {
    bytes /= kBatchDivisor;
    ChangeRun rest(context, statement, control, plan, options);
    const Result<WriteOutcome> outcome = rest.run(bytes);
    const Status status = outcome.ok() ? outcome->status : Status(outcome.error());
    // A failed run may have deleted more rows than were acknowledged.
    if (status.ok()) return WriteOutcome{first.selected()};
    if (rest.has_overflowed() && bytes >= kBatchDivisor) continue;
    return WriteOutcome{begun.rows,
                        in_context(status.error(), "{} may be partly emptied, and deleting the rest failed",
                                   plan.table.path)};
  }
}

}  // namespace strom::sql
