#include "replica/replica_set.h"

#include <algorithm>

#include "async/join.h"
#include "base/contains.h"
#include "base/logging.h"
#include "log/discard.h"
#include "model/historical.h"
#include "replica/log_opener.h"
#include "replica/standby.h"
#include "replica/wal_recovery.h"

namespace strom::replica {

using async::Task;
using model::TableBucket;

namespace {

// Opening, closing and deleting logs waits for the disk: many at a time, but not all of ten thousand.
constexpr size_t kAtOnce = 64;

// Tables and partitions whose drop is remembered. Ids grow, so the oldest are forgotten first.
constexpr size_t kMaxDropped = 10'000;

bool is_old_order(ErrorCode code) {
  return code == ErrorCode::kFencedLeaderEpoch || code == ErrorCode::kInvalidUpdateVersion;
}

struct Closing {
  TableBucket bucket;
  std::shared_ptr<Replica> replica;
};

// A task begins when it is awaited: this one keeps the replica until then.
Task<Status> close_one(Closing closing) { co_return co_await closing.replica->close(false); }

// The errors of the orders that failed; `carry_out` makes the task of one.
template <class Order, class F>
Task<BucketErrors> carry_out_all(async::EventLoop& loop, std::vector<Order> orders, F carry_out,
                                 size_t at_once = kAtOnce) {
  std::vector<TableBucket> buckets;
  for (const Order& order : orders) buckets.push_back(order.bucket);
  const auto results = co_await async::for_each(loop, std::move(orders), at_once, std::move(carry_out));
  BucketErrors errors;
  for (size_t i = 0; i < results.size(); ++i) {
    if (!results[i].ok()) errors.emplace_back(buckets[i], results[i].error());
  }
  co_return errors;
}

// Fewer than the I/O pool has threads, which cold reads need too.
constexpr size_t kConcurrentFlushes = 4;

Task<Status> flush_log(std::shared_ptr<Replica> replica) {
  Status flushed = co_await replica->log().flush();
  if (!flushed.ok()) {
    log_warn("replica", "flush failed bucket={} reason={}", replica->bucket(), flushed.error().message);
  }
  co_return flushed;
}

void count_replica(Replica& replica, ReplicaCounts& counts) {
  if (replica.is_leader()) {
    const size_t in_sync = replica.state().isr.size();
    ++counts.leaders;
    counts.under_replicated += in_sync < replica.replicas().size();
    counts.under_min_isr += in_sync < replica.min_in_sync();
    counts.at_min_isr += in_sync == replica.min_in_sync();
  }
  counts.writers += replica.log().writer_count();
  counts.log_bytes += replica.log().size_bytes();
  counts.damaged_segments += replica.log().damaged_segments();
  if (const kv::KvTablet* state = replica.state_if_open())
    counts.max_pressure = std::max(counts.max_pressure, state->pressure());
}

bool is_doubtful(const ReplicaStop& stop, const LogRecord& record) {
  return !stop.is_dropped && record.doubtful_end > model::Offset(0);
}

bool may_have_lost_rows(const Replica& replica, const ReplicaStop& stop, const Inventory& inventory) {
  if (is_doubtful(stop, inventory.find(stop.bucket).value_or(LogRecord()))) return true;
  return stop.loss_epoch >= model::LeaderEpoch(0) &&
         (!replica.trusts_watermark() || replica.state().loss_epoch < stop.loss_epoch);
}

// Blocks. A replica that has not served since the bucket's last loss may have the only copy of the lost rows.
Status discard_stopped(log::LogDirectory& directory, const ReplicaStop& stop, const LogRecord& record) {
  if (is_doubtful(stop, record)) {
    return log::discard_log(
        directory, stop.bucket,
        {.reason = "the replica has moved away after a start on an old copy of the metadata"});
  }
  bool has_missed_loss = stop.loss_epoch > std::max(record.served_in, model::LeaderEpoch(-1));
  if (const auto path = directory.find(stop.bucket); path && has_missed_loss)
    has_missed_loss = STROM_TRY(cached_epoch(directory.runtime().disk(), *path)) < stop.loss_epoch;
  return log::discard_log(
      directory, stop.bucket,
      {.reason = "the bucket has had a loss since this replica served, and has moved away",
       .proof = has_missed_loss ? log::Proof::kNone : log::Proof::kStoredElsewhere});
}

}  // namespace

ReplicaSet::ReplicaSet(async::EventLoop& loop, Surroundings around, Config config)
    : loop_(loop),
      directories_(around.directories),
      tables_(around.tables),
      states_(around.states),
      isr_(around.isr),
      knows_(std::move(around.knows)),
      remote_logs_(around.remote_logs),
      lake_(around.lake),
      wal_(around.wal),
      config_(std::move(config)),
      server_(config_.fetch.server),
      idle_(loop),
      standby_limits_(std::make_shared<StandbyLimits>(loop, config_.standby_stores)),
      fetcher_(states_.runtime, loop, around.peers, config_.fetch,
               [this](std::shared_ptr<Replica> replica, Error reason) {
                 scope_.spawn(fail_later(std::move(replica), std::move(reason)));
               }),
      scope_(loop) {}

Task<void> ReplicaSet::begin(TableBucket bucket) {
  while (busy_.contains(bucket)) co_await idle_.wait(async::Deadline{});
  busy_.insert(bucket);
}

void ReplicaSet::end(const TableBucket& bucket) {
  busy_.erase(bucket);
  if (const auto found = replicas_.find(bucket); found != replicas_.end()) index_.update(*found->second);
  if (busy_.empty()) updated_tables_.clear();
  idle_.notify_all();
}

Error ReplicaSet::stopping() const {
  return make_error(ErrorCode::kStorage, "server {} is shutting down; its buckets are closed", server_);
}

Task<BucketErrors> ReplicaSet::lead_or_follow(std::vector<Leadership> orders) {
  const auto one = [this](Leadership order) { return lead_or_follow_one(std::move(order)); };
  // Diskless buckets come in a request of their own, and recover all at once to share their reads.
  const size_t at_once = std::ranges::all_of(orders, &Leadership::diskless) ? orders.size() : kAtOnce;
  auto errors = co_await carry_out_all(loop_, std::move(orders), one, at_once);
  fetcher_.ask_now();  // D-21
  co_return errors;
}

Task<Status> ReplicaSet::carry_out(Leadership order, async::StopSource& stop) {
  if (!contains(order.replicas, server_)) {
    co_return make_error(ErrorCode::kUnknownTableOrBucket, "server {} has no replica of bucket {}", server_,
                         order.bucket);
  }
  dropped_.erase({order.bucket.table, order.bucket.partition});  // It may have been undropped.
  co_await close_for_repair(order);
  if (order.diskless && order.state.leader != server_) {
    offline_.erase(order.bucket);
    co_return Status();
  }
  auto found = replicas_.find(order.bucket);
  if (found == replicas_.end()) {
    Status opened = co_await open_unless_refused(order, stop);
    if (is_old_order(opened.code()) || (order.diskless && opened.code() == ErrorCode::kTableNotExist))
      co_return opened;
    if (!opened.ok()) {
      take_offline(order.bucket, order.path, order.state.leader, opened.error());
      co_return std::move(opened).error();
    }
    found = replicas_.find(order.bucket);
  }
  auto replica = found->second;
  Status done = co_await prepare_role(*replica, order);
  if (done.ok() && may_end_before_lake(*replica, order)) {
    replica = STROM_CO_TRY(co_await reach_lake_end(replica, order, stop));
    done = co_await prepare_role(*replica, order);
  }
  if (done.ok()) done = co_await replica->lead_or_follow(order, stop);
  if (done.ok()) {
    fetcher_.add(replica);
    check_log(replica);
    // It leads, but the bucket is not healthy.
    if (replica->is_leader() && replica->log().damaged_segments() > 0)
      done = incomplete_log(order, replica->table(), replica->log().error()->message);
  } else if (!is_old_order(done.code()) && stop.stop_requested() && !stop_.stop_requested()) {
    co_await close_replica(replica);  // the order that interrupted this one opens it again
    done = deposed(order.bucket);
  } else if (!is_old_order(done.code())) {
    co_await give_up(replica, order.state.leader, done.error());
  }
  co_return done;
}

Task<Result<std::shared_ptr<Replica>>> ReplicaSet::open(const Leadership& order, async::StopSource& stop) {
  auto table = STROM_CO_TRY(co_await tables_.table(order.path.path, order.bucket.table));
  table = model::table_as_stored(order.path, std::move(table));
  auto opening = table->is_diskless() ? recover_log(order, table, stop) : open_log(order, table);
  auto log = STROM_CO_TRY(co_await std::move(opening));
  log::LogDirectory& directory = log->directory();
  if (table->has_primary_key()) {
    const Status checked = co_await forget_lost_rows(*log, log->end_offset());
    if (!checked.ok()) (void)co_await log->close();
    STROM_CO_TRY(checked);
  }
  const model::Offset watermark = directory.high_watermarks().get(order.bucket).value_or(model::Offset(0));
  auto schemas = schemas_of(*table);
  const Replica::Config config{
      .server = server_,
      .incarnation = config_.fetch.incarnation,
      .in_sync = config_.in_sync,
      .isr = &isr_,
      .metrics = &config_.metrics,
      .states = &states_,
      .state_directory = directory.state_path(order.path, order.bucket),
      .on_corrupt_state = std::bind_front(&ReplicaSet::fail_corrupt_state, this, order.bucket),
      .standby_limits = standby_limits_,
      .remote_logs = remote_logs_,
      .table_traffic = traffic_.of(order.bucket.table),
      .ingest_holds = &ingest_holds_,
      .wal = table->is_diskless() ? wal_ : nullptr,
      .is_salvaged = is_salvaged(order.bucket),
      .has_only_copy = caches_.contains(order.bucket) && caches_.at(order.bucket).is_only_copy,
      .on_term_ended = std::bind_front(&ReplicaSet::end_term, this, order.bucket),
      .checks_transaction_numbers = config_.checks_transaction_numbers,
      .inventory = config_.inventory.get(),
      .lake = lake_,
      .settle_transactions = config_.settle_transactions,
      .check_metadata = config_.check_metadata};
  auto replica = std::make_shared<Replica>(loop_, config, order.path, std::move(log), std::move(table),
                                           std::move(schemas), watermark);
  if (const auto updated = updated_tables_.find(order.bucket.table); updated != updated_tables_.end())
    replica->set_table(updated->second);
  offline_.erase(order.bucket);
  STROM_CHECK(!replicas_.contains(order.bucket), "the log of bucket {} is open twice", order.bucket);
  replicas_[order.bucket] = replica;
  index_.update(*replica);
  co_return replica;
}

std::shared_ptr<TableSchemas> ReplicaSet::schemas_of(const model::TableInfo& table) {
  if (schemas_.size() > 2 * replicas_.size())
    std::erase_if(schemas_, [](const auto& entry) { return entry.second.expired(); });
  auto& known = schemas_[table.table_id];
  auto schemas = known.lock();
  if (schemas == nullptr || schemas->path() != table.path) {
    schemas = std::make_shared<TableSchemas>(tables_, table.path);
    known = schemas;
  }
  return schemas;
}

Task<BucketErrors> ReplicaSet::stop_replicas(std::vector<ReplicaStop> stops) {
  return carry_out_all(loop_, std::move(stops),
                       [this](ReplicaStop stop) { return stop_one(std::move(stop)); });
}

Task<Status> ReplicaSet::stop_one(ReplicaStop stop) {
  const TableBucket bucket = stop.bucket;
  STROM_CO_TRY(interrupt_recovery(stop));
  co_await begin(bucket);
  Status done = closed_ ? Status(stopping()) : stop.delete_data ? config_.check_metadata() : Status();
  if (done.ok()) done = co_await carry_out(std::move(stop));
  end(bucket);
  co_return done;
}

Task<Status> ReplicaSet::carry_out(ReplicaStop stop) {
  auto found = replicas_.find(stop.bucket);
  if (found != replicas_.end() && stop.leader_epoch < found->second->leader_epoch()) {
    co_return make_error(ErrorCode::kFencedLeaderEpoch,
                         "bucket {} is in leader epoch {}; the control request has epoch {}", stop.bucket,
                         found->second->leader_epoch(), stop.leader_epoch);
  }
  if (stop.is_dropped) {
    dropped_.insert({stop.bucket.table, stop.bucket.partition});
    if (dropped_.size() > kMaxDropped) dropped_.erase(dropped_.begin());
  }
  if (found != replicas_.end() && may_have_lost_rows(*found->second, stop, *config_.inventory)) {
    co_await close_replica(found->second);
    found = replicas_.end();
  }
  if (stop.delete_data) closed_logs_.erase(stop.bucket);
  if (found == replicas_.end()) {
    offline_.erase(stop.bucket);
    if (!stop.delete_data && stop.is_dropped) co_await recover_kept_log(stop.bucket);
    if (!stop.delete_data) co_return Status();
    incomplete_.erase(stop.bucket);
    refusals_.erase(stop.bucket);
    caches_.erase(stop.bucket);
    co_return co_await remove_left_over(stop);
  }
  auto replica = found->second;
  replicas_.erase(found);
  index_.erase(stop.bucket);
  caches_.erase(stop.bucket);
  log_info("replica", "stopping replica bucket={} table={} delete={}", stop.bucket, replica->path(),
           stop.delete_data);
  if (!stop.delete_data) {
    co_await close_and_keep(std::move(replica));
    co_return Status();
  }
  log::LogDirectory& directory = replica->log().directory();
  directory.high_watermarks().erase(stop.bucket);
  config_.inventory->erase(stop.bucket);
  const std::string path = replica->log().path();
  Status closed = co_await replica->close(true);
  if (!closed.ok()) left_over_.insert_or_assign(stop.bucket, LeftOver{&directory, path});
  co_return closed;
}

// A doubtful record stays until its rows are set aside, because a failed stop is retried.
Task<Status> ReplicaSet::remove_left_over(ReplicaStop stop) {
  const LogRecord record = config_.inventory->find(stop.bucket).value_or(LogRecord());
  log::LogDirectory* directory = directories_.find(stop.bucket);
  if (directory == nullptr || !is_doubtful(stop, record)) config_.inventory->erase(stop.bucket);
  if (const auto failed = left_over_.find(stop.bucket); failed != left_over_.end()) {
    const LeftOver left = failed->second;
    STROM_CO_TRY(co_await left.directory->remove_bucket(loop_, stop.bucket, left.path));
    left_over_.erase(stop.bucket);
  } else if (directory != nullptr) {
    directory->high_watermarks().erase(stop.bucket);
    STROM_CO_TRY(co_await async::run_on(states_.runtime.pool(), loop_,
                                        [&] { return discard_stopped(*directory, stop, record); }));
  }
  config_.inventory->erase(stop.bucket);
  co_return Status();
}

void ReplicaSet::update_table(std::shared_ptr<const model::TableInfo> table) {
  if (!busy_.empty()) updated_tables_[table->table_id] = table;
  for (const auto& replica : index_.of(table->table_id)) {
    replica->set_table(table);
    index_.update(*replica);
  }
}

void ReplicaSet::hold_writes(Replica& replica, bool hold) {
  if (replica.lake().holds_writes() == hold) return;
  replica.lake().hold_writes(hold);
  index_.update(replica);
}

Task<void> ReplicaSet::refresh_states() {
  std::vector<std::shared_ptr<Replica>> stale;
  for (const auto& [bucket, replica] : replicas_) {
    if (replica->has_stale_state()) stale.push_back(replica);
  }
  for (const auto& replica : stale) {
    Status refreshed = co_await replica->refresh_state();
    if (!refreshed.ok()) {
      log_warn("replica", "failed to update the KV tablet's schema bucket={} table={} reason={}",
               replica->bucket(), replica->path(), refreshed.error().message);
    }
  }
}

Result<std::shared_ptr<Replica>> ReplicaSet::find(const TableBucket& bucket) const {
  auto found = replicas_.find(bucket);
  if (found != replicas_.end()) return found->second;
  auto offline = offline_.find(bucket);
  if (offline != offline_.end()) return offline->second;
  if (knows_(bucket)) {
    return make_error(ErrorCode::kNotLeaderOrFollower,
                      "server {} has no replica of bucket {}; refresh the metadata", server_, bucket);
  }
  return make_error(ErrorCode::kUnknownTableOrBucket, "bucket {} not found; its table may have been dropped",
                    bucket);
}

Result<std::shared_ptr<Replica>> ReplicaSet::find_existing(const TableBucket& bucket) const {
  auto found = find(bucket);
  if (found.ok() || !dropped_.contains({bucket.table, bucket.partition})) return found;
  if (bucket.partition) {
    return make_error(ErrorCode::kPartitionNotExists, "the partition of bucket {} was dropped", bucket);
  }
  return make_error(ErrorCode::kTableNotExist,
                    "the table of bucket {} was dropped; if it was recreated, reopen it", bucket);
}

ReplicaCounts ReplicaSet::counts() const {
  ReplicaCounts counts{.online = replicas_.size(),
                       .offline = offline_.size(),
                       .buffered_bytes = states_.buffers.used_bytes,
                       .cached_row_bytes = states_.rows.bytes(),
                       .refused_puts = states_.buffers.refused_puts};
  for (const auto& [bucket, replica] : replicas_) count_replica(*replica, counts);
  return counts;
}

// A busy replica counts as changed again after end(), and is recorded then.
size_t ReplicaSet::checkpoint_high_watermarks() {
  const ReplicaIndex::Replicas changed = index_.take_changed();
  for (const auto& replica : changed) {
    replica->log().directory().high_watermarks().set(replica->bucket(), replica->high_watermark());
    if (!busy_.contains(replica->bucket())) record(*replica, false);
  }
  return changed.size();
}

Task<void> ReplicaSet::flush() {
  std::vector<std::shared_ptr<Replica>> all;
  for (const auto& [bucket, replica] : replicas_) all.push_back(replica);
  std::erase_if(all, [](const auto& one) { return one->log().durable_offset() == one->log().end_offset(); });
  co_await async::for_each(loop_, std::move(all), kConcurrentFlushes, flush_log);
}

void ReplicaSet::set_min_in_sync(size_t count) {
  config_.in_sync.min_in_sync = count;
  for (const auto& [bucket, replica] : replicas_) replica->set_min_in_sync(count);
}

void ReplicaSet::review_in_sync() {
  for (const auto& [bucket, replica] : replicas_) replica->review_in_sync();
}

void ReplicaSet::expire_writers(model::Timestamp now) {
  for (const auto& [bucket, replica] : replicas_) replica->log().expire_writers(now);
}

Task<void> ReplicaSet::expire_segments(model::Timestamp now, bool roll_active) {
  std::vector<std::shared_ptr<Replica>> all;
  for (const auto& [bucket, replica] : replicas_) all.push_back(replica);
  for (const auto& replica : all) {
    Status done = co_await replica->expire_segments(now, roll_active);
    if (!done.ok()) {
      log_warn("replica", "failed to delete expired segments bucket={} table={} reason={}", replica->bucket(),
               replica->path(), done.error().message);
    }
  }
}

Task<void> ReplicaSet::close() {
  closed_ = true;
  stop_.request_stop();
  co_await fetcher_.stop();
  co_await scope_.stop();
  while (!busy_.empty()) co_await idle_.wait(async::Deadline{});
  checkpoint_high_watermarks();
  index_ = ReplicaIndex();
  std::vector<Closing> all;
  for (auto& [bucket, replica] : std::exchange(replicas_, {})) all.push_back({bucket, std::move(replica)});
  // Failures are logged by the replicas; recovery mends them at the next start.
  const BucketErrors errors = co_await carry_out_all(loop_, all, close_one);
  const std::map<TableBucket, Error> failed(errors.begin(), errors.end());
  for (const Closing& closed : all) record(*closed.replica, !failed.contains(closed.bucket));
}

}  // namespace strom::replica
