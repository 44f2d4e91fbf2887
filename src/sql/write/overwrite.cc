#include "sql/write/overwrite.h"

#include <unistd.h>

#include "client/truncation.h"
#include "model/auto_partition.h"
#include "model/historical.h"
#include "sql/write/kept_partitions.h"
#include "sql/write/lake_refill.h"
#include "sql/write/protected_write.h"
#include "sql/write/removals.h"
#include "sql/write/row_statements.h"
#include "sql/write/saved_rows.h"
#include "sql/write/statement_rows.h"
#include "text/value_text.h"

namespace strom::sql {

namespace {

using async::Deadline;
using model::ResolvedPartition;

class Overwrite {
 public:
  Overwrite(StatementContext& context, const ClusterStatement& statement)
      : context_(context),
        statement_(statement),
        table_(*statement.table),
        source_(context.catalog().source()) {}

  Result<int64_t> run() {
    spec_ = STROM_TRY(spelled_partition(table_, std::get<InsertStatement>(statement_.body).partition));
    STROM_TRY(partition_positions(table_, spec_));
    if (statement_.head.overwrite && !table_.is_topic()) STROM_TRY(check_removable());
    Result<int64_t> written =
        write_rows(context_, statement_, {.send = std::bind_front(&Overwrite::send, this)});
    if (!saved_.empty() && (written.ok() || !began_removal_)) unlink(saved_.c_str());
    if (!began_removal_) return written;
    if (!written.ok() && !saved_.empty()) {
      return reword(
          written.error(),
          "the old rows of {0} may be deleted: {1}. The statement's rows are saved in {2}, as JSON Lines; "
          "overwrite the table from that file, and then delete it",
          table_.path, written.error().message, saved_);
    }
    if (!written.ok()) {
      return reword(
          written.error(),
          "the old rows of {0} may be deleted: {1}. If the query reads {0}, even through a view, do not run "
          "it again, which would keep only the remaining rows; overwrite the table from a copy or its "
          "source. Otherwise repeat the statement",
          table_.path, written.error().message);
    }
    if (table_.options.lake_enabled) tier_new_rows({source_, &context_.catalog().cancelled()}, table_.path);
    return written;
  }

 private:
  // With a value for only some keys, the lake may have partitions that no server lists.
  Result<client::LakeRemoval> partition_removal() const {
    const auto whole =
        model::resolve_partition(table_.path, table_.partition_keys, spec_, model::PartitionUse::kExisting);
    if (whole.ok()) return client::LakeRemoval{.table = table_, .partition = whole->name()};
    std::vector<format::Predicate> tests;
    for (const auto& [key, text] : spec_.entries) {
      const size_t position = table_.schema.index_of(key).value();
      format::Value value = STROM_TRY(text::parse_value(text, table_.schema.columns()[position].type));
      tests.push_back(STROM_TRY(
          format::Predicate::compare(table_.schema, position, format::Operator::kEqual, {std::move(value)})));
    }
    return client::LakeRemoval{
        .table = table_, .where = format::Predicate::all_of(std::move(tests)), .drops_partitions = true};
  }

  // A refusal should not come only after a long query.
  Status check_removable() {
    STROM_TRY(check_lake_is_used(source_, table_));
    if (!spec_.entries.empty()) {
      if (!table_.options.lake_enabled) return {};
      auto removal = partition_removal();
      if (!removal.ok()) return Error{kQueryInvalid, removal.error().message};
      removal_ = *std::move(removal);
      return check_removal(context_, *removal_);
    }
    if (!table_.has_primary_key()) {
      return run_long_call(context_, [&](Deadline until) {
        return client::check_truncation(source_.connection, table_, until);
      });
    }
    STROM_TRY(WritePlan::make(table_, WritePlan::Action::kDelete, {}));
    return {};
  }

  Status check_partition(const ResolvedPartition& partition) const {
    if (!partition.matches(spec_)) {
      return make_error(kQueryInvalid, "a row belongs to partition {}, expected {}",
                        partition.spec().to_string(), spec_.to_string());
    }
    const model::AutoPartitionOptions& options = table_.options.auto_partition;
    if (!options.enabled || is_historical(partition)) return {};
    const auto zone = options.zone();
    const Status valid =
        zone.ok() ? model::validate_auto_partition_time(options, *zone, partition, now()) : zone.error();
    return valid.ok() || !statement_.head.overwrite ? Status() : write_failure(valid.error());
  }

  model::Timestamp now() const { return model::Timestamp(source_.connection.runtime().clock().wall_ms()); }

  bool is_historical(const ResolvedPartition& partition) const {
    return table_.options.lake_historical_partition &&
           model::is_expired_partition(table_, partition.name(), now());
  }

  template <class... Request>
  Status request(const Request&... parts) const {
    STROM_TRY((WriteControl{source_, &context_.catalog().cancelled()}).check_running());
    const Status status = source_.ask(parts...);
    return status.ok() ? status : write_failure(status.error());
  }

  Result<WriteOutcome> send(StagedWrite& write, const WritePlan& plan, TableWriter& writer) {
    std::vector<ResolvedPartition> targets;
    for (const std::string& name : write.partitions()) {
      targets.push_back(STROM_TRY(ResolvedPartition::from_name(table_.partition_keys, name)));
      STROM_TRY(check_partition(targets.back()));
    }
    if (!statement_.head.overwrite) return write.send(writer, table_);
    const WriteControl control{source_, &context_.catalog().cancelled(), context_.options().acknowledged};
    ProtectedWrite refill(control, table_, spec_, true);
    const Result<std::optional<int64_t>> rows = refill.overwrite(write, plan);
    if (!rows.ok()) return WriteOutcome{0, rows.error()};
    if (*rows) {
      warn_of_disabled_lake(source_, table_);
      return WriteOutcome{**rows};
    }
    std::string remark;
    // The sandbox may not use the disk.
    if (!context_.options().sandbox && write.rows().count() > 0) {
      const Result<std::string> saved = save_staged_rows(write.rows(), plan);
      if (saved.ok()) saved_ = *saved;
      remark = saved.ok() ? fmt::format("; its rows are saved in {} until it has succeeded", saved_)
                          : "; " + saved.error().message;
    }
    refill.warn_of_obstacle(remark);
    STROM_TRY(remove_old_rows(targets));
    return write.send(writer, table_);
  }

  // The new rows' partitions are created first, so that no limit or right can fail after the removal.
  Status remove_old_rows(const std::vector<ResolvedPartition>& targets) {
    // The table may have been altered, or have lost its worker, during the query.
    if (removal_) STROM_TRY(check_removal(context_, *removal_));
    const auto current = source_.ask(&client::Admin::table, table_.path);
    if (!current.ok()) return write_failure(current.error());
    if (current->table_id != table_.table_id || current->schema_id != table_.schema_id)
      return make_error(kQueryFailed, "table {} was altered or recreated during the statement", table_.path);
    std::vector<client::PartitionInfo> old;
    if (!spec_.entries.empty()) {
      auto listed = source_.ask(&client::Admin::list_partitions, table_.path, spec_);
      if (!listed.ok()) return write_failure(listed.error());
      old = *std::move(listed);
    }
    for (const ResolvedPartition& target : targets) {
      if (is_historical(target)) continue;
      STROM_TRY(
          request(&client::Admin::create_partition, table_.path, target.spec(), client::IfExists::kIgnore));
    }
    began_removal_ = true;
    return spec_.entries.empty() ? truncate() : purge(old);
  }

  Status truncate() {
    ClusterStatement truncation{.head = {.verb = StatementHead::Verb::kTruncate},
                                .body = ChangeStatement(),
                                .path = table_.path,
                                .table = table_};
    truncation.head.overwrite = true;
    const WithoutParameters plain(context_);
    STROM_TRY(delete_rows(context_, truncation));
    return {};
  }

  Status purge(const std::vector<client::PartitionInfo>& partitions) {
    const KeptPartitions kept(source_, table_, removal_.has_value());
    client::Admin admin(source_.connection);
    for (const client::PartitionInfo& old : partitions) {
      // The drop waits for tiering, and would still happen after the session's timeout had ended the
      // statement.
      STROM_TRY(run_long_call(context_, [&](Deadline until) {
        return admin.drop_partition(table_.path, old.partition.spec(), client::IfMissing::kIgnore, until);
      }));
    }
    if (removal_) STROM_TRY(remove_partitions(context_, *removal_));
    warn_of_disabled_lake(source_, table_);
    kept.warn_of_deleted();
    return {};
  }

  StatementContext& context_;
  const ClusterStatement& statement_;
  const model::TableInfo& table_;
  const scan::Source& source_;
  model::PartitionSpec spec_;
  std::optional<client::LakeRemoval> removal_;
  std::string saved_;  // the file with the new rows
  bool began_removal_ = false;
};

}  // namespace

bool overwrites_or_names_partition(const ClusterStatement& statement) {
  const auto* insert = std::get_if<InsertStatement>(&statement.body);
  return insert != nullptr && (statement.head.overwrite || !insert->partition.entries.empty());
}

Result<int64_t> overwrite_rows(StatementContext& context, const ClusterStatement& statement) {
  return Overwrite(context, statement).run();
}

}  // namespace strom::sql
