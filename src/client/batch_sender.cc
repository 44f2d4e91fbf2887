#include "client/batch_sender.h"

#include "auth/crypto.h"
#include "base/endian.h"
#include "client/admin.h"
#include "client/attempt_failures.h"
#include "client/batch_sender_target.h"
#include "client/call.h"
#include "model/historical.h"
#include "model/writer_ranges.h"
#include "rpc/proto/log.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

constexpr size_t kRemembered = 5;  // batches of one writer that a server can tell apart

}  // namespace

Status WriterOptions::validate() const {
  if (repeatable && !idempotent)
    return make_error(ErrorCode::kInvalidConfig, "a repeatable writer must be idempotent");
  if (!idempotent || (max_in_flight <= kRemembered && acks == -1)) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "an idempotent writer requires acks=-1 and at most {} in-flight batches per bucket, "
                    "found acks={} and {}; change them or disable idempotence",
                    kRemembered, acks, max_in_flight);
}

BatchSender::BatchSender(Connection& connection, model::TableInfo table,
                         std::unique_ptr<const WriteProtocol> protocol, WriterOptions options)
    : connection_(connection),
      table_(std::move(table)),
      protocol_(std::move(protocol)),
      options_(std::move(options)),
      queue_settings_{.make_encoder = [this](BatchNumber number) { return protocol_->make_encoder(number); },
                      .batch_bytes = options_.batch_bytes,
                      .max_in_flight = options_.repeatable ? 1 : options_.max_in_flight,
                      .retry = connection.options().retry,
                      .schema = table_.schema_id},
      scope_(connection.loop()),
      work_(connection.loop()),
      settled_(connection.loop()) {}

BatchSender::~BatchSender() = default;

Task<Status> BatchSender::start(Deadline deadline) {
  queue_settings_.writer = STROM_CO_TRY(co_await new_writer_id(deadline));
  scope_.spawn(run());
  co_return Status();
}

Task<Result<model::WriterId>> BatchSender::new_writer_id(Deadline deadline) {
  if (!options_.idempotent || options_.repeatable) co_return model::kNoWriter;
  if (options_.short_lived)
    co_return model::kShortLivedWriters.id_of(load_le<uint64_t>(as_bytes(auth::random_bytes(8)).data()));
  proto::InitWriterRequest request;
  set_path(request.add_table_path(), table_.path);
  auto response =
      STROM_CO_TRY(co_await ask_any<ApiKey::kInitWriter>(connection_, std::move(request), deadline));
  co_return model::WriterId(response.writer_id());
}

BatchSender::Target* BatchSender::ready_target(const std::string& partition) {
  if (is_full() || failed_ || is_following_) return nullptr;
  const auto found = targets_.find(partition);
  return found != targets_.end() ? found->second.get() : nullptr;
}

Deadline BatchSender::step_deadline(Deadline deadline) const {
  if (!options_.step_timeout) return deadline;
  return {std::max(deadline.at, connection_.loop().now() + options_.step_timeout()), deadline.stop};
}

Task<Result<BatchSender::Target*>> BatchSender::target(std::string partition, Deadline deadline) {
  STROM_CO_TRY(co_await room(step_deadline(deadline)));
  if (auto found = targets_.find(partition); found != targets_.end()) co_return found->second.get();
  const model::TableId asked = table_id_;
  const int64_t generation = generation_;
  auto result = co_await make_target(partition, step_deadline(deadline));
  if (result.code() == ErrorCode::kTableNotExist && adopt_ && asked == table_id_) fail(result.error());
  if (is_following_ || generation != generation_) {
    const Status followed = co_await room(step_deadline(deadline));
    if (!followed.ok()) co_return result.ok() ? followed.error() : result.error();
    co_return co_await target(std::move(partition), deadline);
  }
  // A flush at this point would end batches where a repetition does not.
  if (!result.ok() && options_.repeatable) fail(result.error());
  auto made = STROM_CO_TRY(std::move(result));
  co_return targets_.try_emplace(std::move(partition), std::move(made)).first->second.get();
}

Task<Result<std::unique_ptr<BatchSender::Target>>> BatchSender::make_target(std::string partition,
                                                                            Deadline deadline) {
  auto made =
      std::make_unique<Target>(Target{.path = {table_.path, std::nullopt}, .settings = queue_settings_});
  if (table_.is_partitioned()) made->path.partition = partition;
  if (options_.repeatable) made->settings.repeatable = options_.repeatable->of_partition(partition);
  // The connection may remember a partition of this name that has been dropped since.
  if (table_.is_partitioned()) connection_.metadata().forget(made->path);
  auto placement = co_await place(made->path, deadline);
  // The coordinator refuses to create an expired partition; the leader checks that it is one.
  const bool absent = placement.code() == ErrorCode::kPartitionSpecInvalid ||
                      placement.code() == ErrorCode::kPartitionNotExists;
  if (absent && table_.options.lake_historical_partition &&
      model::is_partition_time(table_.options.auto_partition, partition)) {
    made->path.partition = model::kHistoricalPartition;
    made->original_partition = std::move(partition);
    made->settings.writer = STROM_CO_TRY(co_await new_writer_id(deadline));
    placement = co_await place(made->path, deadline);
  }
  made->placement = STROM_CO_TRY(std::move(placement));
  made->queues.resize(made->placement->leaders.size());
  co_return made;
}

// The memory in use depends on when acknowledgements arrive, so a repeatable writer does not look at it.
bool BatchSender::is_full() const {
  return (options_.repeatable ? 2 * added_bytes_ : memory_) >= options_.memory_bytes;
}

// Waits until less than memory_bytes are taken.
Task<Status> BatchSender::room(Deadline deadline) {
  if (options_.repeatable && is_full()) {
    STROM_CO_TRY(co_await flush(deadline));
    added_bytes_ = 0;
  }
  while (!failed_ && (is_full() || is_following_)) {
    seal_all();  // nothing else would make room before the linger time
    const async::WaitResult waited = co_await settled_.wait(deadline);
    if (waited != async::WaitResult::kReady) {
      co_return make_error(ErrorCode::kRequestTimeOut,
                           "timed out waiting for write buffer space for {}: {} bytes are pending{}",
                           table_.path, memory_, trouble_note());
    }
  }
  if (failed_) co_return *failed_;
  co_return Status();
}

// Where the buckets are. Makes a partition that is not there when the first row needs it; one that vanishes
// later was dropped, and its rows with it.
Task<Result<std::shared_ptr<const Placement>>> BatchSender::place(model::PhysicalTablePath path,
                                                                  Deadline deadline) {
  constexpr async::Duration kExpiredPartitionPatience = std::chrono::seconds(2);
  Backoff backoff(connection_.options().retry);
  AttemptFailures failures(connection_.loop(), deadline);
  const bool create = options_.create_partitions && path.partition &&
                      path.partition != model::kHistoricalPartition &&
                      (!targets_.contains(*path.partition) || is_following_);
  while (true) {
    auto placement =
        co_await connection_.metadata().placement(path, table_id_, connection_.attempt(deadline));
    if (placement.ok()) co_return placement;
    if (placement.code() == ErrorCode::kPartitionNotExists && create) {
      auto partition =
          STROM_CO_TRY(model::ResolvedPartition::from_name(table_.partition_keys, *path.partition));
      // The coordinator would refuse an expired partition, so its absence must not hold up historical writes.
      const bool expired =
          table_.options.lake_historical_partition &&
          model::is_expired_partition(table_, *path.partition,
                                      model::Timestamp(connection_.runtime().clock().wall_ms()));
      const Status created =
          co_await Admin(connection_)
              .create_partition(table_.path, partition.spec(), IfExists::kIgnore,
                                expired
                                    ? deadline.earlier(connection_.loop().now() + kExpiredPartitionPatience)
                                    : deadline);
      if (expired && !created.ok() && may_pass(created.code())) co_return placement;
      STROM_CO_TRY(Status(created));
    } else if (!may_pass(placement.code()) && !may_be_unheard_of(placement.code())) {
      co_return placement;
    }
    const Error failure = failures.note(std::move(placement).error());
    if (co_await connection_.pause(pause_after(failure.code, backoff, connection_.random()), deadline))
      continue;
    if (!create || failure.code != ErrorCode::kPartitionNotExists) co_return failure;
    co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the new partition {}", path);
  }
}

BatchQueue& BatchSender::queue(Target& target, model::BucketId bucket) {
  auto& queue = target.queues.at(static_cast<size_t>(bucket.value));
  if (queue == nullptr) queue = std::make_unique<BatchQueue>(target.settings, memory_);
  return *queue;
}

BatchQueue& BatchSender::activate(Target& target, model::BucketId bucket) {
  BatchQueue& found = queue(target, bucket);
  if (found.filling()) return found;
  if (target.active.empty()) active_targets_.push_back(&target);
  target.active.insert(bucket);
  return found;
}

Status BatchSender::add(Target& target, model::BucketId bucket, const format::RowValue& row,
                        format::ChangeType change) {
  BatchQueue& to = activate(target, bucket);
  const bool was_filling = to.filling();
  const size_t before = to.added_bytes();
  STROM_TRY(to.add(row, change, connection_.loop().now()));
  added_bytes_ += to.added_bytes() - before;
  ++totals_.rows_taken;
  if (!was_filling || !to.filling()) wake();  // a batch that was begun, or one that is full
  return {};
}

size_t BatchSender::add_block_rows(Target& target, model::BucketId bucket,
                                   const format::arrow::BlockRows& rows, std::span<const uint32_t> chosen) {
  BatchQueue& to = activate(target, bucket);
  const size_t before = to.added_bytes();
  const size_t added = to.add_block_rows(rows, chosen, connection_.loop().now());
  added_bytes_ += to.added_bytes() - before;
  totals_.rows_taken += added;
  wake();
  return added;
}

void BatchSender::add_batch(Target& target, model::BucketId bucket, const MakeBatch& make, int32_t rows) {
  activate(target, bucket).add_batch(make, rows, connection_.loop().now());
  totals_.rows_taken += static_cast<uint64_t>(rows);
  wake();
}

// Another one than before, by chance, with a leader if there is one.
model::BucketId BatchSender::any_bucket(Target& target) {
  if (const auto& repeatable = target.settings.repeatable) {
    if (!target.chosen) target.chosen = repeatable->bucket(target.placement->bucket_count());
    return *target.chosen;
  }
  if (target.chosen && queue(target, *target.chosen).filling()) return *target.chosen;
  const auto is_candidate = [&target](model::BucketId bucket) {
    return bucket != target.chosen && target.placement->leader(bucket);
  };
  // Among many buckets, the first draw nearly always fits.
  const model::BucketId drawn(
      static_cast<int32_t>(connection_.random() % std::max<size_t>(target.queues.size(), 1)));
  if (is_candidate(drawn)) return target.chosen.emplace(drawn);
  std::vector<model::BucketId> candidates;
  for (int32_t i = 0; i < target.placement->bucket_count(); ++i) {
    if (is_candidate(model::BucketId(i))) candidates.emplace_back(i);
  }
  if (!candidates.empty()) {
    target.chosen = candidates[connection_.random() % candidates.size()];
  } else if (!target.chosen) {
    target.chosen = model::BucketId(0);
  }
  return *target.chosen;
}

void BatchSender::seal_all() {
  for (const Target* target : active_targets_) {
    for (const model::BucketId bucket : target->active) target->active_queue(bucket).seal();
  }
  wake();
}

Task<Status> BatchSender::flush(Deadline deadline) {
  seal_all();
  std::vector<std::pair<const BatchQueue*, model::BatchSequence>> wanted;
  for (const Target* target : active_targets_) {
    for (const model::BucketId bucket : target->active) {
      const BatchQueue& open = target->active_queue(bucket);
      if (!open.empty()) wanted.emplace_back(&open, open.next());
    }
  }
  const int64_t generation = generation_;
  for (const auto& [queue, end] : wanted) {
    while (!failed_ && generation == generation_ && queue->first_open() < end) {
      if (co_await settled_.wait(deadline) != async::WaitResult::kReady) {
        co_return make_error(ErrorCode::kRequestTimeOut,
                             "timed out waiting for rows of {} to be acknowledged{}", table_.path,
                             trouble_note());
      }
    }
  }
  if (failed_) co_return *failed_;
  if (generation != generation_) co_return co_await flush(deadline);
  co_return Status();
}

Task<void> BatchSender::close() {
  if (!failed_) failed_ = make_error(ErrorCode::kNetwork, "the writer of {} was closed", table_.path);
  settled_.notify_all();
  co_await scope_.stop();
}

void BatchSender::wake() {
  woken_ = true;
  work_.notify_all();
}

}  // namespace strom::client
