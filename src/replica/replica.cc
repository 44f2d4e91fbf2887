#include "replica/replica.h"

#include <algorithm>

#include "base/logging.h"
#include "model/historical.h"
#include "model/mirror_guard.h"
#include "model/mirror_offsets.h"
#include "replica/isr_durability.h"
#include "replica/mirrored_log.h"
#include "replica/standby.h"
#include "replica/wal_durability.h"

namespace strom::replica {

using async::Task;
using model::Offset;

namespace {

Status check_writer(const model::TableInfo& table, const model::PhysicalTablePath& path, uint64_t mirror,
                    const std::optional<model::SourceCondition>& source, bool erases) {
  if (source && source->mirror == model::kRefillWriter) return {};
  if (table.refill.fences(table.has_primary_key()) &&
      table.refill.scope.covers(table.partition_keys, path.partition.value_or(""))) {
    return make_error(ErrorCode::kNotLeaderOrFollower,
                      "the servers are replacing the rows of {}, and take writes again afterwards; retry",
                      path);
  }
  if (const uint64_t writer = source ? source->mirror : 0; writer != mirror)
    return model::check_mirror_writer(table.path, table.properties, writer);
  return table.options.ingest_read_only && !source && !erases ? Status(model::read_only_refusal(table.path))
                                                              : Status();
}

bool has_other_properties(const model::TableInfo& a, const model::TableInfo& b) {
  return a.properties != b.properties || a.custom_properties != b.custom_properties;
}

}  // namespace

Replica::Replica(async::EventLoop& loop, Config config, model::PhysicalTablePath path,
                 std::unique_ptr<log::Log> log, std::shared_ptr<const model::TableInfo> table,
                 std::shared_ptr<TableSchemas> schemas, Offset high_watermark)
    : loop_(loop),
      config_(config),
      path_(std::move(path)),
      log_(std::move(log)),
      tiers_(loop, config_.remote_logs, path_, *log_),
      table_(std::move(table)),
      schemas_(std::move(schemas)),
      copied_(loop),
      high_watermark_(std::clamp(high_watermark, log_->start_offset(), log_->end_offset())),
      moved_(loop),
      scope_(loop) {
  if (is_diskless()) {
    durability_ = std::make_unique<WalDurability>(*this, config_, scope_);
  } else {
    durability_ = std::make_unique<IsrDurability>(*this, config_, scope_);
  }
  state_.leader_epoch = model::LeaderEpoch(-1);
  state_.bucket_epoch = model::BucketEpoch(-1);
  apply_topic_options();
  transactions_.review();
}

Replica::~Replica() { STROM_CHECK(closed_, "the replica of bucket {} was not closed", log_->bucket()); }

void Replica::set_table(std::shared_ptr<const model::TableInfo> table) {
  const size_t previous_min_in_sync = min_in_sync();
  const auto previous = std::exchange(table_, model::table_as_stored(path_, std::move(table)));
  mirror_.read_table();
  if (standby_ != nullptr && has_other_properties(*previous, *table_)) standby_->refresh();
  apply_topic_options();
  if (min_in_sync() != previous_min_in_sync) set_min_in_sync(config_.in_sync.min_in_sync);
  if (!changes_role_) mirror_.review_start_offset();
}

Status Replica::check_order(const model::LeaderAndIsr& next) const {
  if (next.leader_epoch < state_.leader_epoch) {
    return make_error(ErrorCode::kFencedLeaderEpoch,
                      "bucket {} is in leader epoch {}; the control request has epoch {}", bucket(),
                      state_.leader_epoch, next.leader_epoch);
  }
  if (next.bucket_epoch < state_.bucket_epoch) {
    return make_error(ErrorCode::kInvalidUpdateVersion,
                      "bucket {} is in bucket epoch {}; the control request has epoch {}", bucket(),
                      state_.bucket_epoch, next.bucket_epoch);
  }
  if (closed_) return make_error(ErrorCode::kStorage, "bucket {} is closed", bucket());
  return {};
}

Task<Status> Replica::lead_or_follow(Leadership leadership, async::StopSource& stop) {
  auto self = shared_from_this();
  const model::LeaderAndIsr& next = leadership.state;
  STROM_CO_TRY(check_order(next));
  if (leadership.bucket_count > 0) bucket_count_ = leadership.bucket_count;
  changes_role_ = true;
  end_copy();
  while (copying_) co_await copied_.wait(async::Deadline{});
  const bool leads = next.leader == config_.server;
  if (next.leader_epoch > state_.leader_epoch) {
    tiers_.invalidate();
    if (leads) STROM_CO_TRY(co_await durability_->prepare_term(next, stop));
  }
  STROM_CO_TRY(co_await transactions_.recovery().prepare(next));
  if (leads) STROM_CO_TRY(co_await open_state(next, stop));
  // A leader that opened its state again may have heard meanwhile who is in sync now.
  if (next.bucket_epoch < state_.bucket_epoch) leadership.state = state_;
  const bool new_epoch = next.leader_epoch > state_.leader_epoch;
  const bool new_leader = new_epoch || next.leader != state_.leader;
  const bool new_term = new_epoch || !leads_;
  // Snapshots from before an unclean election may have been discarded.
  if (next.loss_epoch > state_.loss_epoch) min_retain_ = Offset(0);
  state_ = next;
  replicas_ = std::move(leadership.replicas);
  leads_ = leads;
  if (leads) {
    if (new_term) begin_term();
    durability_->lead(new_term);
    durability_->update_min_in_sync();
    advance_high_watermark();
    if (!state_.eligible.empty()) review_in_sync();
  }
  transactions_.review();
  wake();
  if (!leads) STROM_CO_TRY(co_await stop_leading());
  if (standby_ != nullptr && !is_standby()) standby_->retire();
  if (!leads && new_leader) begin_to_follow();
  changes_role_ = false;
  mirror_.review_start_offset();
  co_return Status();
}

void Replica::step_down(model::LeaderEpoch successor) {
  deposed_in_ = std::max(deposed_in_, successor);
  wake();
}

// What this leader has appended is in the log when it returns, to be compared with what the next one has.
Task<Status> Replica::stop_leading() {
  durability_->stop_leading();
  const Status closed = co_await close_tablet();
  if (!closed.ok()) {
    log_warn("replica", "failed to close KV store bucket={} reason={}", bucket(), closed.error().message);
  }
  co_return co_await log_->wait_until_written(log_->next_offset());
}

Error Replica::not_leader() const {
  return make_error(ErrorCode::kNotLeaderOrFollower,
                    "this server is not the leader of bucket {}; refresh the metadata", bucket());
}

// INV-15: without data loss, a diskless bucket has every offset from 0 on in object storage. Other buckets
// skip to their start offset when they get a leader, unless that learns of it only later.
bool Replica::fills_start_offset(const model::LeaderAndIsr& role) const {
  const int64_t missing = deleted_before_ - log_->next_offset();
  if (!table_->is_topic() || missing <= 0 || missing > model::kMaxMirrorGap) return false;
  return is_diskless() ? role.loss_epoch < model::LeaderEpoch(0) : mirror_.number() != 0;
}

Status Replica::check_leads() const {
  if (is_leader()) return {};
  return not_leader();
}

Status Replica::admit_write(Acks acks, const std::optional<model::SourceCondition>& source, bool erases) {
  STROM_TRY(check_writer(*table_, path_, mirror_.number(), source, erases));
  STROM_TRY(durability_->admit(acks));
  STROM_TRY(lake_.check_writable());
  return source ? writer_marks_.admit_source(*source, bucket(), state_) : Status();
}

const WalTerm* Replica::wal_term() const { return wal() != nullptr ? wal()->term() : nullptr; }

void Replica::set_min_in_sync(size_t count) {
  config_.in_sync.min_in_sync = count;
  if (!is_leader()) return;
  durability_->update_min_in_sync();
  advance_high_watermark();
  review_in_sync();
}

void Replica::wake() {
  moved_.notify_all();
  for (Watcher& watcher : watchers_) watcher.changed();
  watchers_.clear();
  client_sessions_.notify();
  follower_sessions_.notify();
}

Task<Result<AppendAnswer>> Replica::append(Slice records, Acks acks, async::Instant deadline,
                                           std::optional<model::SourceCondition> source, bool may_resume) {
  return append_as(shared_from_this(), std::move(records), acks, deadline, false, source, may_resume);
}

Task<Result<AppendAnswer>> Replica::append_to_topic(Slice stored, Acks acks, async::Instant deadline,
                                                    bool may_resume) {
  STROM_CHECK(table_->is_topic(), "table {} is not a topic", path_);
  return append_as(shared_from_this(), std::move(stored), acks, deadline, true, std::nullopt, may_resume);
}

// `self` keeps it until the end.
Task<Result<AppendAnswer>> Replica::append_as(std::shared_ptr<Replica> /*self*/, Slice records, Acks acks,
                                              async::Instant deadline, bool is_kafka,
                                              std::optional<model::SourceCondition> source, bool may_resume,
                                              const TransactionalAppend* transaction) {
  WriteTimer timer(loop_, writes_, table_traffic().writes, records.size());
  if (is_leader() && log_->outruns_disk(records.size())) co_await log_->wait_for_disk(records.size());
  STROM_CO_TRY(check_leads());
  if (table_->has_primary_key()) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "table {} is a primary-key table: use upserts (PUT_KV), not appends", path_);
  }
  const bool is_mirrored = table_->is_topic() && source && source->mirror != 0;
  if (table_->is_topic() && !is_kafka && !is_mirrored && mirror_.number() == 0) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "table {} is the Kafka topic {}: write to it with a Kafka producer", path_,
                         table_->options.topic.name);
  }
  STROM_CO_TRY(admit_write(acks, source));
  // Retention would delete these records. The next election skips the deleted offsets.
  if (log_->next_offset() < deleted_before_) {
    co_return make_error(ErrorCode::kStorage,
                         "bucket {} ends at offset {}, but its records were deleted up to {}; {}", bucket(),
                         log_->next_offset(), deleted_before_,
                         mirror_.is_filling() ? "retry" : "restart its leader");
  }
  int64_t holes = 0;
  if (is_mirrored) {
    MirrorBatch batch = STROM_CO_TRY(accept_mirror_batch(
        records, Offset(source->follows.value), {log_->sources(), log_->next_offset(), deleted_before_}));
    records = std::move(batch.stored);
    source->follows = batch.follows;
    holes = batch.holes;
  }
  // Nothing waits between these checks and the append, so no marker can come between them.
  if (transaction != nullptr) {
    STROM_CO_TRY(transactions_.admit_transactional(records.view(), transaction->number));
  } else if (!log_->transactions().open().empty()) {
    STROM_CO_TRY(transactions_.admit_plain(records.view()));
  }
  const LakeState::RunningWrite running(lake_);
  const WalRequest waiting(durability_->wal_load(), records.size());
  auto append = log_->append_as_leader(std::move(records),
                                       {.check_crc = !is_kafka && !is_mirrored,
                                        .follows = source ? std::optional(source->follows) : std::nullopt,
                                        .may_resume = may_resume});
  auto appended = co_await std::move(append);
  if (!appended.ok()) {
    wake_followers();  // A write that fails may still have reached the log.
    co_return co_await durability_->refusal(std::move(appended).error());
  }
  if (!source) writer_marks_.note_client(appended->next_offset);
  if (is_leader()) durability_->note_append();
  if (durability_->awaits_commit(acks) && high_watermark_ < appended->next_offset) {
    Status replicated = co_await wait_until_committed(appended->next_offset, deadline);
    if (!replicated.ok()) co_return replicated.error();
  }
  timer.succeed(appended->duplicate ? 0 : appended->next_offset - appended->base_offset - holes);
  co_return AppendAnswer{appended->base_offset};
}

bool Replica::watch(const void* who, Reader reader, std::move_only_function<void()> changed) {
  const auto same = [&](const Watcher& other) { return other.who == who && other.reader == reader; };
  if (std::ranges::any_of(watchers_, same)) return false;
  watchers_.push_back({who, reader, std::move(changed)});
  return true;
}

// A closed replica notifies nobody any more, and its successor must be able to list the subscription.
void Replica::subscribe(const std::shared_ptr<Subscription>& subscription) {
  if (!closed_) client_sessions_.arm(subscription);
}

Task<Status> Replica::close(bool remove_data) {
  auto self = shared_from_this();
  if (closed_) co_return Status();
  closed_ = true;
  durability_->close();
  end_copy();
  wake();
  co_await scope_.stop();
  // The state first: its calls use the log.
  Status done = co_await close_state(remove_data);
  Status log_done = remove_data ? co_await log_->remove() : co_await log_->close();
  if (done.ok()) done = std::move(log_done);
  if (!done.ok()) {
    log_warn("replica", "failed to close replica bucket={} table={} reason={}", bucket(), path_,
             done.error().message);
  }
  co_return done;
}

}  // namespace strom::replica
