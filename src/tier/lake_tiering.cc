#include "tier/lake_tiering.h"

#include <algorithm>
#include <semaphore>

#include "base/logging.h"
#include "fs/ownership.h"
#include "model/lake_path.h"
#include "tier/bucket_copy.h"
#include "tier/dropped_lake.h"
#include "tier/lake_rows.h"
#include "tier/refill_plan.h"
#include "tier/removal.h"
#include "tier/repair/comparison.h"
#include "tier/sighting.h"
#include "tier/source_round.h"

namespace strom::tier {

using async::Task;

namespace {

// A round writes for the table's freshness interval, but within these bounds; compaction gets as much again.
constexpr Millis kShortestRound = std::chrono::seconds(30);
constexpr Millis kLongestRound = std::chrono::minutes(10);
constexpr size_t kBucketsPerRound = 4096;
// A chunk is in memory as it arrived, concatenated, sorted and encoded.
constexpr size_t kCopiesOfChunk = 4;
constexpr size_t kLargestChunkBytes = size_t{512} << 20;
constexpr Millis kOrphanAge = std::chrono::days(3);
constexpr Millis kOrphanInterval = std::chrono::days(1);
// Estimates for the options and the copies of the schema that an open table has in the worker and its format.
constexpr size_t kOpenTableBytes = size_t{32} << 10;
constexpr size_t kOpenColumnBytes = size_t{4} << 10;

// Other engines may have committed between the snapshot of a refill's cut and the refill's own commit.
Result<int64_t> last_before_refill(columnar::LakeTable& lake, int64_t cut) {
  std::optional<int64_t> newest;
  bool has_found_cut = false;
  STROM_TRY(lake.visit_history([&](const lake::SnapshotSummary& snapshot) {
    if (!newest) newest = snapshot.id;
    has_found_cut = snapshot.id == cut;
    if (!has_found_cut && snapshot.tiering && snapshot.may_change_rows()) newest.reset();
    return !has_found_cut;
  }));
  return has_found_cut ? *newest : cut;
}

// A key that was lost or has expired returns as an insert, and so do those that a gap or a late row brings.
bool follows_whole_changelog(const model::TableInfo& table, const model::LakeRecord& record,
                             const std::vector<BucketPlan>& plans) {
  const auto is_whole = [](const BucketPlan& plan) {
    // A restore sets the loss epochs, but need not count as a loss.
    return plan.mode != columnar::WriteMode::kReplace && !plan.source.is_historical() &&
           plan.source.loss_epoch && plan.source.loss_epoch->value < 0;
  };
  // The lake may store two such keys as one.
  const auto is_rounded = [&](const std::string& name) {
    using enum model::TypeRoot;
    const model::DataType& type = table.schema.find(name)->type;
    // Only Arrow batches are cut to the declared precision.
    const bool may_be_finer = type.precision > 6 || table.options.log_format != model::LogFormat::kArrow;
    return type.root == kTime || ((type.root == kTimestamp || type.root == kTimestampLtz) && may_be_finer);
  };
  return std::ranges::none_of(table.schema.primary_key(), is_rounded) && table.has_primary_key() &&
         table.options.changelog_image == model::ChangelogImage::kFull && !table.options.kv_ttl &&
         record.losses == 0 && std::ranges::all_of(plans, is_whole);
}

Error unfinished_commit() {
  return {ErrorCode::kRequestTimeOut, "a bucket could not be read to its end, as one commit requires"};
}

}  // namespace

TieringResources::TieringResources(async::Runtime& runtime, client::Connection& connection,
                                   model::Properties options, TieringLimits limits,
                                   const process::CacheSettings& cache)
    : runtime_(runtime),
      connection_(connection),
      options_(std::move(options)),
      limits_(limits),
      rows_(cache, limits.memory_bytes / 2, lake::RowCache::Role::kTiering, runtime.clock()),
      data_threads_(limits.threads, "tier-data"),
      round_threads_(limits.concurrent_tables, "tier-round") {}

Result<Warehouse*> TieringResources::warehouse_of(const model::TableInfo& table) {
  const std::string prefix = fmt::format(
      "table.datalake.{}.", table.options.lake_format ? to_string(*table.options.lake_format) : "");
  std::string identity = prefix;
  for (const auto& [key, value] : table.properties) {
    if (key.starts_with(prefix)) identity += fmt::format("\n{}={}", key, value);
  }
  {
    const std::scoped_lock lock(mutex_);
    if (const auto known = warehouses_.find(identity); known != warehouses_.end()) return &known->second;
  }
  Warehouse opened = STROM_TRY(open_warehouse(runtime_, table, options_));
  for (const std::string& warning : fs::ownership_warnings({opened.location}))
    log_warn("lake", "{}", warning);
  const std::scoped_lock lock(mutex_);
  return &warehouses_.try_emplace(identity, std::move(opened)).first->second;
}

bool TieringResources::is_first_comparison(model::TableId table, int64_t snapshot) {
  const std::scoped_lock lock(mutex_);
  const auto [entry, added] = compared_.try_emplace(table, snapshot);
  return added || std::exchange(entry->second, snapshot) != snapshot;
}

void TieringResources::forget_comparison(model::TableId table) {
  const std::scoped_lock lock(mutex_);
  compared_.erase(table);
}

// The first cleanup comes at a random time of the day, so that it also happens to tables that are reopened
// often.
LakeTiering::LakeTiering(TieringResources& resources, model::TableInfo table)
    : resources_(resources),
      table_(std::move(table)),
      reader_(resources.connection(), table_, table_.schema.columns()),
      next_orphan_cleanup_ms_(resources.runtime().clock().wall_ms() +
                              static_cast<int64_t>(resources.runtime().random() % kOrphanInterval.count())) {}

template <class F>
auto LakeTiering::blocking(F work) {
  return async::run_on(resources_.round_threads(), resources_.connection().loop(), std::move(work));
}

std::function<bool()> LakeTiering::timer() const {
  const Clock& clock = resources_.runtime().clock();
  const async::Duration limit = std::clamp(table_.options.lake_freshness, kShortestRound, kLongestRound);
  return [this, &clock, end = clock.monotonic_ns() + limit.count()] {
    return cancelled_ || clock.monotonic_ns() >= end;
  };
}

Result<columnar::Catalog*> LakeTiering::catalog() {
  return staged_ != nullptr ? staged_.get() : STROM_TRY(resources_.warehouse_of(table_))->catalog.get();
}

Status LakeTiering::open() {
  // LAKE-10: completes an ALTER that did not reach the lake table.
  STROM_TRY(STROM_TRY(catalog())->evolve_table(model::lake_path(table_.path, table_.properties),
                                               evolution_of(table_, lake::Evolution::Mode::kFollow)));
  lake_ = STROM_TRY(STROM_TRY(catalog())->open_table(table_));
  return {};
}

// Only the coordinator creates and publishes a staged table.
Status LakeTiering::open_staged(const std::string& owner) {
  lake_.reset();
  staged_.reset();
  if (!is_unpublished_) return {};
  const columnar::DroppedName name =
      hidden_name(model::lake_path(table_.path, table_.properties), table_.table_id, table_.created);
  auto view = STROM_TRY(catalog())->staged(name.key);
  const auto found = STROM_TRY(view->ownership(name.path));
  if (found && model::is_same_lake_owner(found->owner, owner)) staged_ = std::move(view);
  return {};
}

// Paimon's pin is a consumer, which ages in skipped rounds too. After an error, the round runs and reports
// it.
Task<bool> LakeTiering::is_idle() {
  return blocking([this] {
    if (!idle_at_ || lake_ == nullptr || staged_ != nullptr) return false;
    const auto buckets = reader_.buckets();
    const auto plans = buckets.ok() ? plan(*buckets, *idle_at_) : buckets.error();
    if (!plans.ok() || !plans->empty()) return false;
    const std::optional<lake::TieringSnapshot> registered = lake_->head().tiering;
    if (!registered || table_.options.lake_format != model::LakeFormat::kPaimon) return true;
    return lake_->pin(registered->id).ok();
  });
}

Task<Result<model::LakeSighting>> LakeTiering::refresh(std::string owner) {
  return blocking([this, owner = std::move(owner)]() -> Result<model::LakeSighting> {
    STROM_CHECK(transaction_ == nullptr, "LAKE-2: {} is reloaded under a transaction", table_.path);
    if (is_unpublished_ || staged_ != nullptr) STROM_TRY(open_staged(owner));
    const Status opened = lake_ == nullptr ? open() : Status();
    const Result<std::optional<lake::TieringSnapshot>> newest =
        opened.ok() ? lake_->refresh() : opened.error();
    if (newest.code() == ErrorCode::kTableNotExist)
      return model::LakeSighting{.damage = newest.error().message};
    if (!newest.ok()) return newest.error();
    lake_->set_owner(owner);
    lake_->set_row_scope({&resources_.rows(), STROM_TRY(resources_.warehouse_of(table_))->scope_of(owner)});
    const bool is_of_other_table = *newest && !(*newest)->owner.empty() && (*newest)->owner != owner;
    if (is_of_other_table && STROM_TRY(lake_->discard_stale_commit())) STROM_TRY(lake_->refresh());
    return sighting_of(*lake_);
  });
}

Task<Result<bool>> LakeTiering::has_rows_of(model::LakeRecord record) {
  return blocking([this, record = std::move(record)]() -> Result<bool> {
    if (!resources_.is_first_comparison(table_.table_id, lake_->head().current.value_or(0))) return false;
    BadRows bad_rows(table_);
    const auto found = compare_with_lake(
        {table_, record, model::LakeLineage::kUnproven, lake_.get(), reader_, resources_.runtime().clock(),
         bad_rows, [this] {
           return cancelled_ ? Error{ErrorCode::kFencedTieringEpoch, "the round was cancelled"} : Status();
         }});
    if (!found.ok() || found->is_complete()) resources_.forget_comparison(table_.table_id);
    return found.ok() ? Result(found->is_complete()) : found.error();
  });
}

size_t LakeTiering::cached_bytes() const {
  return kOpenTableBytes + kOpenColumnBytes * table_.schema.columns().size() +
         (lake_ != nullptr ? lake_->cached_bytes() : 0);
}

// The column map is stored before any row, so that other engines' column changes cannot go unnoticed.
Status LakeTiering::claim(const std::string& owner) {
  const lake::LakeHead before = lake_->head();
  if (is_claimed_ && before.owner == owner) return {};
  STROM_TRY(STROM_TRY(catalog())->evolve_table(model::lake_path(table_.path, table_.properties),
                                               evolution_of(table_, lake::Evolution::Mode::kClaim, owner)));
  is_claimed_ = true;
  if (STROM_TRY(lake_->refresh()) == before.tiering && lake_->head().current == before.current) return {};
  return make_error(ErrorCode::kFencedTieringEpoch, "the lake table changed during the round");
}

// In random order, so that rounds that end early favour no bucket.
Result<std::vector<BucketPlan>> LakeTiering::plan(const std::vector<SourceBucket>& buckets,
                                                  const model::LakeOffsets& tiered) {
  std::vector<BucketPlan> plans;
  for (const SourceBucket& source : buckets) {
    const auto found = tiered.find(source.id);
    auto plan = STROM_TRY(
        plan_bucket(table_, source, found == tiered.end() ? std::nullopt : std::optional(found->second)));
    if (!plan) continue;
    STROM_CHECK(found == tiered.end() || plan->from >= found->second,
                "LAKE-1: bucket {} would be tiered again from offset {}", source.id, plan->from);
    plans.push_back(*std::move(plan));
  }
  std::ranges::shuffle(plans, std::mt19937_64(resources_.runtime().random()));
  // The first rows that a new lake table gets decide its order, so they should be many.
  if (tiered.empty())
    std::ranges::sort(plans, std::greater(), [](const BucketPlan& one) { return one.source.end; });
  return plans;
}

Result<LakeTiering::Partitions> LakeTiering::partitions_to_replace(const model::LakeRecord& record,
                                                                   const std::vector<BucketPlan>& plans) {
  const auto replaced = std::ranges::find(plans, columnar::WriteMode::kReplace, &BucketPlan::mode);
  const std::optional<int64_t> current = lake_->head().current;
  if (!current || replaced == plans.end()) return Partitions();
  if (model::has_lake_only_rows(record.node, table_.is_partitioned()) || record.losses.value_or(0) != 0) {
    return make_error(
        ErrorCode::kLogOffsetOutOfRange,
        "the changelog of {} has a gap, and a key that only the lake has may or may not have been "
        "deleted in it; {}",
        describe(replaced->source), model::lake_repair_advice(table_.path));
  }
  return splits_by_partition(table_, STROM_TRY(lake_->plan(*current, {})));
}

BucketCopy LakeTiering::bucket_copy(Pace pace) {
  const TieringLimits& limits = resources_.limits();
  const size_t chunk_bytes =
      std::min(limits.memory_bytes / limits.threads / kCopiesOfChunk, kLargestChunkBytes);
  const auto should_end = [this, pace, timed_out = timer()] {
    return (pace == Pace::kTimed ? timed_out() : cancelled_.load()) ||
           (pace != Pace::kWhole && transaction_->is_full());
  };
  return {table_, reader_, *transaction_, resources_.runtime().clock(), chunk_bytes, should_end, cancelled_};
}

// At most one bucket per thread is queued at a time, so that tables take turns.
Result<lake::Written> LakeTiering::copy(const model::LakeRecord& record, const std::vector<BucketPlan>& plans,
                                        Pace pace) {
  const size_t threads = resources_.limits().threads;
  const BucketCopy copy = bucket_copy(pace);
  const size_t count = pace == Pace::kWhole ? plans.size() : std::min(plans.size(), kBucketsPerRound);
  const Partitions partitions = STROM_TRY(partitions_to_replace(record, plans));
  const std::vector<columnar::Split> none;
  std::vector<std::optional<Result<Copied>>> results(plans.size());
  std::atomic<bool> failed = false;
  const auto slots = std::make_shared<std::counting_semaphore<>>(static_cast<ptrdiff_t>(threads));
  for (size_t i = 0; i < count && !failed && (i == 0 || !copy.out_of_time()); ++i) {
    slots->acquire();
    resources_.data_threads().submit([&, i, slots] {
      const auto known = partitions.find(plans[i].source.partition.value_or(""));
      results[i] = copy_bucket(copy, plans[i], known == partitions.end() ? none : known->second);
      if (!results[i]->ok()) failed = true;
      slots->release();
    });
  }
  for (size_t i = 0; i < threads; ++i) slots->acquire();
  lake::Written written{.commits = true};
  for (size_t i = 0; i < plans.size(); ++i) {
    const SourceBucket& source = plans[i].source;
    const std::optional<Result<Copied>>& result = results[i];
    if (result && !result->ok()) {
      const bool is_bad_row = result->code() == ErrorCode::kCorruptRecord;
      const std::string advice =
          pace == Pace::kWhole
              ? fmt::format("overwrite the rows again, or run `strom table undo {}`", table_.path)
              : model::lake_repair_advice(table_.path);
      return reword(result->error(), "{}: {}{}", describe(source), result->error().message,
                    is_bad_row ? "; " + advice : "");
    }
    written.more = written.more || !result || (*result)->reached < source.end;
    if (!result) continue;
    written.offsets[source.id] = (*result)->reached;
    written.records += (*result)->records;
    // No writer has seen whether the lake has rows of an earlier partition with this name.
    if (table_.is_partitioned() && !plans[i].is_continued && (*result)->records == 0)
      transaction_->set_changelog("");
  }
  STROM_CHECK(!failed, "LAKE-1: {} would commit the rows of a failed copy", table_.path);
  return written;
}

Task<Result<lake::Written>> LakeTiering::write(model::LakeRecord record, bool always) {
  return blocking([this, record = std::move(record), always]() -> Result<lake::Written> {
    const std::vector<SourceBucket> buckets = STROM_TRY(reader_.buckets());
    std::vector<BucketPlan> plans = STROM_TRY(plan(buckets, record.offsets));
    idle_at_ = plans.empty() ? std::optional(record.offsets) : std::nullopt;
    std::string position;
    if (!plans.empty())
      position = STROM_TRY(end_at_source_commit(resources_.connection(), table_, buckets, record.offsets,
                                                is_whole_round_, plans));
    // An empty lake table belongs to nobody until somebody has rows for it.
    if (!plans.empty() || lake_->head().has_snapshots || is_unpublished_) STROM_TRY(claim(record.owner));
    if (plans.empty() && !always && !STROM_TRY(lake_->evolved_since_snapshot())) return lake::Written();
    STROM_CHECK(transaction_ == nullptr, "LAKE-1: {} has uncommitted rows of another round", table_.path);
    transaction_ = STROM_TRY(lake_->begin());
    if (follows_whole_changelog(table_, record, plans)) transaction_->set_changelog(record.owner);
    const Pace usual = position.empty() ? Pace::kTimed : Pace::kUntilFull;
    lake::Written written = STROM_TRY(copy(record, plans, staged_ != nullptr ? Pace::kWhole : usual));
    if (staged_ != nullptr && written.more) return unfinished_commit();
    if (!written.more && !position.empty()) transaction_->set_source_position(position);
    return written;
  });
}

// On a round's thread: a long compaction must not hold up the copies of other tables.
Task<Result<bool>> LakeTiering::compact() {
  return blocking([this]() -> Result<bool> {
    STROM_CHECK(transaction_ == nullptr, "LAKE-1: {} is compacted before its commit", table_.path);
    transaction_ = STROM_TRY(lake_->expire_partitions(
        [this](const std::vector<format::Value>& values) { return partition_name(table_, values); }));
    if (transaction_ != nullptr) return true;
    const std::optional<lake::TieringSnapshot> base = lake_->head().tiering;
    if (!table_.options.lake_auto_compaction || compacted_ == base) return false;
    const std::unique_lock all_threads(resources_.compaction_threads(), std::try_to_lock);
    constexpr size_t kThreadBytes = size_t{96} << 20;
    const size_t fitting = std::max<size_t>(resources_.limits().memory_bytes / kThreadBytes, 1);
    lake_->set_threads(all_threads ? std::min<size_t>(resources_.limits().threads, fitting) : 1);
    transaction_ = STROM_TRY(lake_->compact(timer()));
    if (transaction_ == nullptr) compacted_ = base;
    return transaction_ != nullptr;
  });
}

Task<Result<int64_t>> LakeTiering::remove(model::RemovalOrderPtr order, model::LakeOffsets tiered) {
  return blocking([this, order = std::move(order), tiered = std::move(tiered)]() -> Result<int64_t> {
    STROM_CHECK(transaction_ == nullptr, "LAKE-13: rows of {} are removed before its commit", table_.path);
    const auto keep_going = [this] {
      return cancelled_ ? Error{ErrorCode::kFencedTieringEpoch, "the round was cancelled"} : Status();
    };
    columnar::PendingRemoval pending =
        STROM_TRY(remove_lake_rows(resources_.connection(), table_, *lake_, *order, tiered, keep_going));
    transaction_ = std::move(pending.transaction);
    return pending.rows;
  });
}

Result<lake::Written> LakeTiering::rewrite(const model::LakeRecord& record, const lake::RefillOrder& order) {
  using Scope = columnar::RowRemoval::Scope;
  const model::RefillScope& scope = order.refill.scope;
  const auto buckets = STROM_TRY(
      reader_.buckets([&](const std::string& name) { return scope.covers(table_.partition_keys, name); }));
  std::vector<columnar::Split> old;
  if (order.undone.snapshot) {
    auto planned = lake_->plan_verified(STROM_TRY(last_before_refill(*lake_, *order.undone.snapshot)));
    if (planned.code() == ErrorCode::kLakeSnapshotNotExist)
      return in_context(planned.error(), "{}", model::kUndoneSnapshotIsGone);
    old = STROM_TRY(std::move(planned));
  }
  RefillPlan plan = STROM_TRY(plan_refill(table_, order, buckets, std::move(old)));
  const auto scope_of = [&](const std::vector<format::Value>& partition) {
    return is_in_scope(table_, scope, partition) ? Scope::kAll : Scope::kNone;
  };
  columnar::PendingRemoval removal = lake_->head().current
                                         ? STROM_TRY(lake_->remove_rows({.scope = scope_of}))
                                         : columnar::PendingRemoval{STROM_TRY(lake_->begin())};
  transaction_ = std::move(removal.transaction);
  transaction_->set_changelog("");
  STROM_TRY(copy_splits(bucket_copy(Pace::kWhole), plan.others));
  lake::Written written = STROM_TRY(copy(record, plan.buckets, Pace::kWhole));
  for (const auto& [bucket, end] : plan.ends)
    written.offsets[bucket] = std::max(written.offsets[bucket], end);
  written.removed_rows = removal.rows;
  return written;
}

Task<Result<lake::Written>> LakeTiering::refill(model::LakeRecord record, lake::RefillOrder order) {
  return blocking([this, record = std::move(record), order = std::move(order)]() -> Result<lake::Written> {
    STROM_CHECK(transaction_ == nullptr, "LAKE-1: {} has uncommitted rows of another round", table_.path);
    idle_at_.reset();
    STROM_TRY(claim(record.owner));
    lake::Written written;
    // Another engine's commit removes the mark, and the changelog has no delete for its rows.
    if (order.refill.lake == model::Refill::LakeStep::kChanges && lake_->changelog() == record.owner) {
      const std::vector<BucketPlan> plans = STROM_TRY(plan(STROM_TRY(reader_.buckets()), record.offsets));
      transaction_ = STROM_TRY(lake_->begin());
      if (follows_whole_changelog(table_, record, plans)) transaction_->set_changelog(record.owner);
      written = STROM_TRY(copy(record, plans, Pace::kWhole));
    } else {
      written = STROM_TRY(rewrite(record, order));
      // The coordinator knows by the count that this has not followed the changelog.
      if (order.refill.lake == model::Refill::LakeStep::kChanges)
        written.removed_rows = std::max<int64_t>(written.removed_rows, 1);
    }
    return written.more ? Result<lake::Written>(unfinished_commit()) : written;
  });
}

Task<Result<int64_t>> LakeTiering::commit(std::string offsets_path) {
  return blocking([this, path = std::move(offsets_path)]() -> Result<int64_t> {
    STROM_CHECK(transaction_ != nullptr, "LAKE-1: {} commits offsets without a transaction", table_.path);
    const std::unique_ptr<columnar::Transaction> transaction = std::move(transaction_);
    idle_at_.reset();
    if (cancelled_) return make_error(ErrorCode::kFencedTieringEpoch, "the round was cancelled");
    return transaction->commit(path);
  });
}

Task<void> LakeTiering::abort() {
  if (transaction_ == nullptr) co_return;
  (void)co_await blocking([this] {
    transaction_.reset();
    return Status();
  });
}

Task<Status> LakeTiering::clean_up(int64_t registered, std::optional<int64_t> held) {
  return blocking([this, registered, held]() -> Status {
    if (cancelled_) return {};
    STROM_TRY(lake_->pin(registered));
    if (!table_.options.lake_auto_expire_snapshot) return {};
    const bool holds = held && STROM_TRY(lake_->tiering_snapshot(*held));
    STROM_TRY(lake_->expire(holds ? *held : registered));
    const int64_t now = resources_.runtime().clock().wall_ms();
    if (now < next_orphan_cleanup_ms_) return {};
    next_orphan_cleanup_ms_ = now + kOrphanInterval.count();
    return lake_->remove_orphans(now - kOrphanAge.count());
  });
}

}  // namespace strom::tier
