#include "tier/repair/repair.h"

#include <algorithm>

#include "async/run_blocking.h"
#include "client/admin.h"
#include "client/lake_record.h"
#include "client/lake_recovery.h"
#include "lake/table_copies.h"
#include "model/lake_path.h"
#include "tier/bucket_plan.h"

namespace strom::tier {

using async::Deadline;
using model::LakeLineage;

namespace {

constexpr Millis kRepairPause = std::chrono::seconds(60);
constexpr async::Duration kPauseRenewal = std::chrono::seconds(10);
// A round that began before the pause may commit first.
constexpr int kRepairAttempts = 3;

}  // namespace

bool RepairPlan::is_needed() const {
  return !problem.empty() || rebuilds || holds_writes || !bad_rows.empty() || !differences ||
         !differences->is_complete() || differences->has_gap;
}

LakeRepair::LakeRepair(async::Runtime& runtime, client::Connection& connection, Warehouse& warehouse,
                       model::TableInfo table, RepairOptions options)
    : runtime_(runtime),
      connection_(connection),
      coordinator_(connection),
      warehouse_(warehouse),
      table_(std::move(table)),
      options_(std::move(options)),
      reader_(connection, table_, table_.schema.columns()),
      bad_rows_(table_),
      rebuild_(options_.rebuild) {}

template <class F>
auto LakeRepair::ask(F make) {
  async::EventLoop& loop = connection_.loop();
  return async::run_blocking(loop, [&] { return make(Deadline::after(loop, options_.timeout)); });
}

LakeRepair::~LakeRepair() {
  if (!paused_at_ns_) return;
  // The pause also ends by itself.
  (void)ask([this](Deadline until) {
    return coordinator_.pause(table_.path, table_.table_id, Millis(0), false, until);
  });
}

Status LakeRepair::keep_paused() {
  const int64_t now = runtime_.clock().monotonic_ns();
  if (paused_at_ns_ && now - *paused_at_ns_ < kPauseRenewal.count()) return {};
  paused_at_ns_ = now;
  return ask([this](Deadline until) {
    return coordinator_.pause(table_.path, table_.table_id, kRepairPause, holds_writes_, until);
  });
}

// The lake follows an ALTER TABLE, and an outdated schema would mistake that for damage and undo it.
Status LakeRepair::check_not_altered() {
  client::Admin admin(connection_);
  const auto now = STROM_TRY(ask([&](Deadline until) { return admin.table(table_.path, until); }));
  if (now.table_id == table_.table_id && now.schema_id == table_.schema_id) return {};
  return make_error(ErrorCode::kInvalidTable,
                    "table {} was altered or replaced during the repair; run it again", table_.path);
}

Status LakeRepair::diagnose() {
  const auto read_record = [this](Deadline until) { return coordinator_.tiered_record(table_, until); };
  record_ = STROM_TRY(ask(read_record));
  if (!record_.has_names) {
    return make_error(ErrorCode::kUnsupportedVersion,
                      "the coordinator cannot repair lake tables; upgrade it to this release of Strom");
  }
  if (record_.node.awaits_name) {
    return make_error(ErrorCode::kInvalidTable,
                      "the lake table of {} is being switched; see `strom lake status`", table_.path);
  }
  if (!was_held_) was_held_ = record_.node.holds_writes;
  sighted_ = STROM_TRY(sight_table(*warehouse_.catalog, table_, true));
  lineage_ = model::judge_lineage(record_, STROM_TRY(ask(read_record)), sighted_.seen);
  STROM_TRY(check_not_altered());
  if (lineage_ == LakeLineage::kForeign && !options_.take_over) {
    return make_error(
        ErrorCode::kLakeTableAlreadyExist,
        "{}. Use another warehouse or move that lake table away, and repair again. If its owner "
        "is gone for good, --take-over adds its rows to {}",
        model::describe_lineage(lineage_, record_, sighted_.seen), table_.path);
  }
  // A commit of another engine may have rewritten files while a column was missing.
  const bool lost_values = !sighted_.seen.damage.empty() && sighted_.seen.snapshot &&
                           sighted_.seen.current != sighted_.seen.snapshot;
  rebuild_ = rebuild_ || sighted_.lacks_files || lost_values;
  return {};
}

Result<Differences> LakeRepair::compare(columnar::Transaction* transaction, bool probe) {
  return compare_with_lake({.table = table_,
                            .record = record_,
                            .lineage = lineage_,
                            .lake = sighted_.lake.get(),
                            .reader = reader_,
                            .clock = runtime_.clock(),
                            .bad_rows = bad_rows_,
                            .keep_going = [this] { return keep_paused(); },
                            .rebuild = rebuild_,
                            .match_servers = options_.match_servers,
                            .lacks_files = sighted_.lacks_files || options_.rebuild,
                            .probe = probe,
                            .was_held = *was_held_,
                            .transaction = transaction});
}

Result<model::LakeRebased> LakeRepair::rebase(bool dry_run) {
  const model::LakeRecord record =
      STROM_TRY(ask([this](Deadline until) { return coordinator_.tiered_record(table_, until); }));
  return warehouse_.catalog->copies()->relocate({.mode = model::LakeRebase::Mode::kRelocate,
                                                 .dry_run = dry_run,
                                                 .table = table_,
                                                 .owner = options_.take_over ? "" : record.owner,
                                                 .node = record.node});
}

Status LakeRepair::relocate() {
  STROM_TRY(rebase(false));
  return {};
}

Status LakeRepair::take_over() {
  return ask([this](Deadline until) {
    return client::take_over_lake(connection_, table_.path, table_.table_id, kRepairPause, until);
  });
}

Result<RepairPlan> LakeRepair::plan() {
  if (STROM_TRY(rebase(true)).has_moved)
    return RepairPlan{.problem = "the lake table was moved or copied, and names its old location",
                      .relocates = true};
  STROM_TRY(diagnose());
  // A leader that has lost rows does not start without the registered offsets, unless it takes no writes.
  holds_writes_ = options_.will_run && !record_.offsets_error.empty();
  STROM_TRY(keep_paused());
  const model::LakeSighting& seen = sighted_.seen;
  RepairPlan plan{
      .problem = model::is_sound(lineage_) ? seen.damage : model::describe_lineage(lineage_, record_, seen),
      .is_shared = record_.node.is_shared,
      .creates_table = sighted_.lake == nullptr,
      .restores_columns = sighted_.lake != nullptr && !seen.damage.empty() && !sighted_.lacks_files,
      .rebuilds = rebuild_,
      .holds_writes = record_.node.holds_writes};
  if (plan.problem.empty()) plan.problem = record_.offsets_error;
  if (plan.problem.empty() && table_.has_primary_key() && record_.node.may_outlive_state())
    plan.problem = "an accepted loss may have left changes only in the lake";
  plan.lacks_later_columns = plan.restores_columns && lineage_ == LakeLineage::kAhead;
  if (plan.restores_columns) return plan;
  // Probing writes every missing row once more, so it is left to tables whose rounds fail.
  const auto status = ask([this](Deadline until) { return coordinator_.status(table_.path, until); });
  const bool is_failing = !status.ok() || (!status->tables.empty() && status->tables.front().failures > 0);
  const bool can_probe = sighted_.lake != nullptr && sighted_.lake->begin().ok();
  auto differences = compare(nullptr, can_probe && (is_failing || rebuild_));
  if (!differences.ok() && sighted_.lacks_files) {
    return reword(
        differences.error(),
        "{}. Restore the files, or roll the lake table back to a readable snapshot with another engine. "
        "Moving it away gives up the rows that only it has. Then repair again",
        differences.error().message);
  }
  plan.differences = STROM_TRY(std::move(differences));
  plan.bad_rows = bad_rows_.descriptions();
  planned_losses_ = plan.differences->losses.size();
  missing_partitions_ = plan.differences->missing_partitions;
  will_restart_logs_ = !plan.differences->restarted.empty() || !missing_partitions_.empty();
  return plan;
}

Status LakeRepair::restore_columns() {
  STROM_TRY(check_not_altered());
  return warehouse_.catalog->evolve_table(
      model::lake_path(table_.path, table_.properties),
      evolution_of(table_, lake::Evolution::Mode::kRestore, record_.owner));
}

// If the coordinator refuses it, the commit is as unknown as one from before a restore.
Status LakeRepair::register_interrupted_round() {
  const Status registered = ask([this](Deadline until) {
    return client::register_interrupted_snapshot(connection_, table_, sighted_.seen, until);
  });
  STROM_TRY(diagnose());
  if (!registered.ok() && lineage_ == LakeLineage::kInterrupted) lineage_ = LakeLineage::kAhead;
  return {};
}

Status LakeRepair::prepare_lake_table() {
  if (sighted_.lake == nullptr) {
    STROM_TRY(check_not_altered());
    // The server adds the catalog's options to what it reports of a table.
    const std::string catalog = fmt::format("table.datalake.{}.", to_string(*table_.options.lake_format));
    model::TableDescriptor descriptor = table_.descriptor();
    descriptor.properties = {};
    for (const auto& [key, value] : table_.properties) {
      if (!key.starts_with(catalog)) descriptor.properties.set(key, value);
    }
    STROM_TRY(
        warehouse_.catalog->create_table(model::lake_path(table_.path, table_.properties), descriptor, true));
  }
  return restore_columns();
}

// A restart discards the log, so the lake must have all of it.
Status LakeRepair::check_unchanged(const std::vector<SourceBucket>& restarted) const {
  if (restarted.empty()) return {};
  const std::vector<SourceBucket> now = STROM_TRY(reader_.buckets());
  const auto is_unchanged = [&now](const SourceBucket& bucket) {
    const auto found = std::ranges::find(now, bucket.id, &SourceBucket::id);
    return found != now.end() && found->end == bucket.end;
  };
  if (holds_writes_ && std::ranges::all_of(restarted, is_unchanged)) return {};
  return make_error(ErrorCode::kFencedTieringEpoch,
                    "table {} was written during the repair; stop its writers", table_.path);
}

Result<int64_t> LakeRepair::commit() {
  STROM_TRY(diagnose());
  if (lineage_ == LakeLineage::kInterrupted) STROM_TRY(register_interrupted_round());
  if (sighted_.lake == nullptr) return make_error(ErrorCode::kTableNotExist, "{}", sighted_.seen.damage);
  sighted_.lake->set_owner(record_.owner);
  const auto transaction = STROM_TRY(sighted_.lake->begin());
  if (rebuild_) STROM_TRY(transaction->remove_all());
  const Differences found = STROM_TRY(compare(transaction.get(), false));
  if ((!found.losses.empty() || bad_rows_.rows() > 0) && !options_.accept_loss) {
    return make_error(ErrorCode::kLogOffsetOutOfRange,
                      "the repair would lose rows; add --accept-loss to go on");
  }
  if (found.losses.size() > planned_losses_) {
    return make_error(ErrorCode::kLogOffsetOutOfRange,
                      "the repair would lose more than it planned: {}; run it again", found.losses.back());
  }
  STROM_TRY(check_unchanged(found.restarted));
  STROM_TRY(bad_rows_.save(runtime_.disk(), options_.aside_directory));
  const bool adds_foreign_rows = lineage_ == LakeLineage::kAhead || lineage_ == LakeLineage::kDiverged ||
                                 lineage_ == LakeLineage::kForeign || !found.restarted.empty();
  // A primary-key bucket takes such rows into its state.
  const client::LakePrepareOptions how{
      .losses = record_.losses,
      .is_repair = true,
      .has_lake_only_rows = found.outlives_loss || (adds_foreign_rows && found.lake_only > 0 &&
                                                    (!table_.has_primary_key() || table_.is_partitioned()))};
  const std::string path = STROM_TRY(ask([&](Deadline until) {
    return coordinator_.prepare(table_.path, table_.table_id, found.offsets, how, until);
  }));
  const int64_t id = STROM_TRY(transaction->commit(path));
  holds_writes_ = false;  // the registration ends the hold
  STROM_TRY(ask(
      [&](Deadline until) { return coordinator_.commit({table_.path, table_.table_id, id, path}, until); }));
  STROM_TRY(sighted_.lake->refresh());
  STROM_TRY(sighted_.lake->pin(id));
  STROM_TRY(restart_logs(found.restarted));
  return id;
}

// Their logs then restart at the lake's end, like those that the backup had. An expired one stays in the
// lake.
Status LakeRepair::create_partitions() {
  client::Admin admin(connection_);
  for (const std::string& name : missing_partitions_) {
    STROM_TRY(keep_paused());
    const auto partition = STROM_TRY(model::ResolvedPartition::from_name(table_.partition_keys, name));
    Status created = ask([&](Deadline until) {
      return admin.create_partition(table_.path, partition.spec(), client::IfExists::kIgnore, until);
    });
    if (created.code() != ErrorCode::kPartitionSpecInvalid) STROM_TRY(std::move(created));
  }
  return {};
}

// A leader that accepts a loss continues at the registered offset. Until then it refuses writes. Asking for
// the buckets' ends waits until they are served.
Status LakeRepair::restart_logs(const std::vector<SourceBucket>& buckets) {
  client::Admin admin(connection_);
  for (const SourceBucket& bucket : buckets) {
    STROM_TRY(keep_paused());
    const auto elected =
        ask([&](Deadline until) { return admin.elect_leader(bucket.id, {.accept_loss = true}, until); });
    if (elected.ok()) continue;
    return make_error(
        ErrorCode::kUnknownServerError,
        "the lake is complete, but the log of {} was not restarted: {}. Run the repair again, as a "
        "user who may elect leaders",
        describe(bucket), elected.error().message);
  }
  if (buckets.empty()) return {};
  const auto served = reader_.buckets();
  if (served.ok()) return {};
  return make_error(
      ErrorCode::kUnknownServerError,
      "the lake is complete, but a restarted bucket is not served yet: {}. Follow it with `strom "
      "cluster health`",
      served.error().message);
}

Result<int64_t> LakeRepair::run() {
  STROM_TRY(prepare_lake_table());
  // Rows that are written from here on would be dropped with the log.
  holds_writes_ = holds_writes_ || will_restart_logs_;
  paused_at_ns_.reset();
  STROM_TRY(keep_paused());
  STROM_TRY(create_partitions());
  for (int attempt = 1;; ++attempt) {
    Result<int64_t> id = commit();
    const bool raced =
        id.code() == ErrorCode::kFencedTieringEpoch || id.code() == ErrorCode::kInvalidUpdateVersion;
    if (!raced || attempt == kRepairAttempts) return id;
  }
}

}  // namespace strom::tier
