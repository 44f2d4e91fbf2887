#include "client/topic_writer.h"

#include <algorithm>

#include "base/endian.h"
#include "client/admin.h"
#include "client/source_sender.h"
#include "client/topic_sender.h"
#include "model/mirror_offsets.h"
#include "rpc/messages/mirror_batch.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using model::BucketId;
using model::Offset;

namespace {

constexpr size_t kDefaultTopicMemory = 32 << 20;
// What a batch takes besides its bytes, in the queue and in a request.
constexpr size_t kTopicBatchOverhead = 512;
// The coordinator adds no more buckets in one commit.
constexpr int32_t kTopicBucketsPerStep = 1024;

// Positions in the header of a Kafka batch, which the leader checks in full.
constexpr size_t kMirroredOffsetDeltaAt = 23;
constexpr size_t kMirroredRecordCountAt = 57;
constexpr size_t kMirroredHeaderBytes = 61;

model::StartOffsets nonzero_start_offsets(std::span<const Offset> starts) {
  model::StartOffsets offsets;
  for (size_t i = 0; i < starts.size(); ++i) {
    if (starts[i] > Offset(0)) offsets[BucketId(static_cast<int32_t>(i))] = starts[i];
  }
  return offsets;
}

}  // namespace

struct TopicWriter::State {
  State(Connection& to, model::TableInfo topic, TopicWriterOptions options)
      : connection(to), table(std::move(topic)), sender(to, table, std::move(options)) {}

  Status check_bucket(BucketId bucket) const {
    STROM_TRY(sender.status());
    if (bucket.value >= 0 && bucket.value < sender.lane_count()) return {};
    return make_error(ErrorCode::kInvalidConfig, "topic {} has {} partitions, so none has the number {}",
                      table.options.topic.name, sender.lane_count(), bucket);
  }
  Task<Status> load_buckets(int32_t at_least, model::StartOffsets starts, Deadline deadline);

  Connection& connection;
  model::TableInfo table;
  TopicSender sender;
};

// The descriptor and the placement come from servers that may not have heard of new buckets yet.
Task<Status> TopicWriter::State::load_buckets(int32_t at_least, model::StartOffsets starts,
                                              Deadline deadline) {
  const auto is_known = [this](const auto& start) {
    return table.options.topic.start_offsets.contains(start.first);
  };
  Backoff backoff(connection.options().retry);
  while (true) {
    if (table.bucket_count >= at_least && std::ranges::all_of(starts, is_known)) {
      const TablePositions stored = STROM_CO_TRY(co_await read_source_positions(
          connection, table.path, table.table_id, PositionDurability::kReplicated, deadline));
      if (std::cmp_equal(stored.buckets.size(), table.bucket_count)) co_return sender.add_lanes(stored);
    }
    connection.metadata().forget({table.path, std::nullopt});
    if (!co_await connection.pause(backoff.next_during_failover(connection.random()), deadline)) {
      co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the partitions of topic {}",
                           table.options.topic.name);
    }
    model::TableInfo found = STROM_CO_TRY(co_await Admin(connection).table(table.path, deadline));
    if (found.table_id != table.table_id)
      co_return make_error(ErrorCode::kTableNotExist, "{} was dropped and recreated", table.path);
    if (found.bucket_count >= table.bucket_count) table = std::move(found);
  }
}

Task<Result<std::unique_ptr<TopicWriter>>> TopicWriter::open(Connection& connection, model::TablePath path,
                                                             TopicWriterOptions options, Deadline deadline) {
  model::TableInfo table = STROM_CO_TRY(co_await Admin(connection).table(path, deadline));
  if (!table.is_topic()) co_return make_error(ErrorCode::kInvalidTable, "{} is not a topic", path);
  if (options.memory == nullptr) options.memory = make_source_memory(connection.loop(), kDefaultTopicMemory);
  auto state = std::make_unique<State>(connection, std::move(table), std::move(options));
  if (const Status loaded = co_await state->load_buckets(0, {}, deadline); !loaded.ok())
    co_return in_context(loaded.error(), "failed to resume topic {}", state->table.options.topic.name);
  co_return std::unique_ptr<TopicWriter>(new TopicWriter(std::move(state)));
}

TopicWriter::TopicWriter(std::unique_ptr<State> state) : state_(std::move(state)) {}
TopicWriter::~TopicWriter() = default;

const model::TableInfo& TopicWriter::table() const { return state_->table; }
int32_t TopicWriter::bucket_count() const { return state_->sender.lane_count(); }
Offset TopicWriter::end(BucketId bucket) const { return state_->sender.lane(bucket).end(); }
Offset TopicWriter::committed_end(BucketId bucket) const { return state_->sender.lane(bucket).committed; }
const SourceWriterTotals& TopicWriter::totals() const { return state_->sender.totals(); }
const std::optional<Error>& TopicWriter::failure() const { return state_->sender.failure(); }
bool TopicWriter::full() const { return state_->sender.options().memory->full(); }
Task<Status> TopicWriter::wait_for_room(Deadline deadline) { return state_->sender.wait_for_room(deadline); }
Task<Status> TopicWriter::flush(Deadline deadline) { return state_->sender.flush(deadline); }
Task<void> TopicWriter::close() { return state_->sender.close(); }

Task<Result<std::vector<Offset>>> TopicWriter::checkpoint(Deadline deadline) {
  return state_->sender.checkpoint(deadline);
}

Status TopicWriter::write(BucketId bucket, Buffer batch) {
  STROM_TRY(state_->check_bucket(bucket));
  if (batch.size() < kMirroredHeaderBytes)
    return make_error(ErrorCode::kCorruptRecord, "a Kafka batch of {} bytes is truncated", batch.size());
  const Offset base(load_be<int64_t>(batch.data()));
  const int64_t offsets = int64_t{load_be<int32_t>(batch.data() + kMirroredOffsetDeltaAt)} + 1;
  if (base < end(bucket) || offsets < 1 || offsets > rpc::MirrorLead::kMaxOffsets ||
      base.value > model::kMaxMirrorOffset - offsets) {
    return make_error(ErrorCode::kCorruptRecord,
                      "a batch of partition {} has {} offsets from {} on; expected offsets from {} to 2^62",
                      bucket, offsets, base, end(bucket));
  }
  if (batch.size() > kMaxMirrorBatchBytes) {
    return make_error(ErrorCode::kRecordTooLarge,
                      "the batch at offset {} of partition {} has {} bytes, the limit is {}", base, bucket,
                      batch.size(), kMaxMirrorBatchBytes);
  }
  STROM_TRY(skip_to(bucket, base));
  TopicSender::Batch taken{.end = base + offsets,
                           .records = load_be<int32_t>(batch.data() + kMirroredRecordCountAt),
                           .memory = batch.capacity() + kTopicBatchOverhead};
  taken.bytes = Slice::own(std::move(batch));
  state_->sender.push(bucket, std::move(taken));
  return {};
}

Status TopicWriter::skip_to(BucketId bucket, Offset to) {
  STROM_TRY(state_->check_bucket(bucket));
  if (to > end(bucket) && (to - end(bucket) > model::kMaxMirrorGap || to.value > model::kMaxMirrorOffset)) {
    return make_error(ErrorCode::kCorruptRecord,
                      "partition {} has no record from offset {} to {}, and a gap is limited to 2^44 offsets",
                      bucket, end(bucket), to - 1);
  }
  while (end(bucket) < to) {
    state_->sender.push(bucket, {.end = std::min(to, end(bucket) + rpc::MirrorLead::kMaxOffsets),
                                 .memory = kTopicBatchOverhead});
  }
  return {};
}

// The start offsets are stored first, so that the new buckets' first leaders know them.
Task<Status> TopicWriter::add_buckets(std::vector<Offset> starts, Deadline deadline) {
  STROM_CO_TRY(state_->sender.status());
  const auto count = static_cast<int32_t>(starts.size());
  model::StartOffsets offsets = nonzero_start_offsets(starts);
  std::erase_if(offsets, [this](const auto& start) {
    return start.first.value < bucket_count() && end(start.first) > Offset(0);
  });
  if (count <= bucket_count() && offsets.empty()) co_return Status();
  Admin admin(state_->connection, state_->sender.options().mirror);
  if (!offsets.empty()) {
    std::vector<PropertyChange> changes;
    changes.push_back({std::string(model::kStartOffsetsKey), model::format_start_offsets(offsets)});
    STROM_CO_TRY(co_await admin.alter_table(table().path, std::move(changes), deadline));
  }
  const model::TableInfo current = STROM_CO_TRY(co_await admin.table(table().path, deadline));
  for (int32_t reached = current.bucket_count; reached < count;) {
    reached = std::min(count, reached + kTopicBucketsPerStep);
    STROM_CO_TRY(co_await admin.set_bucket_count(table().path, reached, deadline));
  }
  co_return co_await state_->load_buckets(count, std::move(offsets), deadline);
}

void set_start_offsets(model::Properties& properties, std::span<const Offset> starts) {
  const model::StartOffsets offsets = nonzero_start_offsets(starts);
  if (!offsets.empty()) properties.set(model::kStartOffsetsKey, model::format_start_offsets(offsets));
}

Offset mirrored_end(const model::TableInfo& topic, BucketId bucket, const BucketSources& sources) {
  Offset end = std::max(topic.options.topic.start_offset(bucket), sources.known_from);
  for (const auto& [source, position] : sources.positions) end = std::max(end, Offset(position.value));
  return end;
}

}  // namespace strom::client
