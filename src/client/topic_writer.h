// TopicWriter: writes a mirrored topic, whose records keep the offsets that they have in the source.
//     auto writer = STROM_CO_TRY(co_await TopicWriter::open(connection, path, {.mirror = id}, until));
//     for (each batch that is built from the source's records at writer->end(bucket) and after) {
//       if (writer->full()) STROM_CO_TRY(co_await writer->wait_for_room(until));
//       STROM_CO_TRY(writer->write(bucket, std::move(batch)));
//     }
//     ends = STROM_CO_TRY(co_await writer->checkpoint(until));
//     co_await writer->close();
// A leader appends a batch only at its own offsets, so the log is the writer's only state, and any number of
// writers may run at once. Needs ALL on the cluster. Lives on: the connection's loop.
// Format: docs/formats/mirrored-topics.md. Fluss has no counterpart.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "client/source_writer.h"

namespace strom::client {

// With the rest of its request, such a batch fits the default netty.server.max-request-size.
inline constexpr size_t kMaxMirrorBatchBytes = 96 << 20;

struct TopicWriterOptions {
  uint64_t mirror = 0;  // the pipeline that the topic's table.mirror names; see model::SourceCondition
  // Whether the source's retention counts from a record's arrival, as in Strom, rather than from its
  // timestamp, as in Kafka. The mirrored records then age likewise.
  bool ages_by_arrival = false;
  std::shared_ptr<SourceMemory> memory = nullptr;  // null: 32 MiB of its own
  // The writer fails with kRequestTimeOut when a bucket has accepted nothing for this long.
  async::Duration delivery_timeout = std::chrono::minutes(2);
};

// Failures that need a particular reaction, besides those for which may_pass() holds:
// - kSourceMustReplay: a bucket has lost records, or another writer has moved its end into a batch. Open a
//   new writer, and read the source from its ends. That also repairs a loss, if the source has the records.
// - kSourceTargetLost: a bucket ends with records of clients, as after a restore. It cannot be continued.
// - kSourceFenced: the topic was promoted.
// - kTableNotExist: it was dropped or recreated.
class TopicWriter {
 public:
  // Reads the committed end of each bucket. kInvalidTable if the table is not a topic.
  static async::Task<Result<std::unique_ptr<TopicWriter>>> open(Connection& connection, model::TablePath path,
                                                                TopicWriterOptions options,
                                                                async::Deadline deadline);
  // After close().
  ~TopicWriter();

  // The reference stays valid, and its content changes only in add_buckets().
  const model::TableInfo& table() const;
  int32_t bucket_count() const;
  // Where the next batch of the bucket begins. In a new bucket, that is its start offset.
  model::Offset end(model::BucketId bucket) const;
  // The offset before which the bucket's batches are replicated and visible.
  model::Offset committed_end(model::BucketId bucket) const;
  // It counts the records and bytes of acknowledged batches.
  const SourceWriterTotals& totals() const;
  // Once this is set, nothing more is sent and every call returns it.
  const std::optional<Error>& failure() const;

  // The calls that take batches never wait, so ask this before each group of them. The batches that are taken
  // before the caller's next wait share their requests.
  bool full() const;
  async::Task<Status> wait_for_room(async::Deadline deadline);

  // Takes the result of kafka::BatchBuilder::finish(), which is neither copied nor decompressed.
  // - Its base offset is at least end(). The writer covers a gap before it with empty batches, so it is
  //   cheaper to begin the batch at end(), and to let its last offset delta cover a gap after it.
  // - It has at most 2^31 - 1 offsets, no producer, and no flag but kLogAppendTime, with which all its
  // records
  //   have its maximum timestamp.
  // - It has at most kMaxMirrorBatchBytes, and is not compressed if its records exceed kafka::kMaxBatchBytes.
  //   No record has more than kafka::kMaxRecordHeaders.
  // An error without failure() means that nothing was taken: kCorruptRecord, kRecordTooLarge.
  Status write(model::BucketId bucket, Buffer batch);
  // Covers the offsets from end() to before `to` with empty batches. Has no effect if end() is there already.
  // kCorruptRecord for more than model::kMaxMirrorGap offsets.
  Status skip_to(model::BucketId bucket, model::Offset to);

  // Raises the bucket count to the size of `starts`, which has the source's first offset of each partition.
  // New buckets begin there, and so do those whose end() is 0, as in an empty topic that the pipeline has
  // claimed. It can be repeated, and sends no request if there is nothing to do.
  async::Task<Status> add_buckets(std::vector<model::Offset> starts, async::Deadline deadline);

  // Returns when the batches taken before are replicated and visible. Another task may write meanwhile.
  async::Task<Status> flush(async::Deadline deadline);
  // Flushes, has the in-sync replicas fsync, and verifies that no bucket has lost a record. Returns the
  // fsynced end of each bucket. Another task may write meanwhile.
  async::Task<Result<std::vector<model::Offset>>> checkpoint(async::Deadline deadline);
  // Gives up what is not acknowledged. It and all other calls must end before the writer goes away.
  async::Task<void> close();

 private:
  struct State;
  explicit TopicWriter(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

// Makes the buckets of a new mirrored topic begin at these offsets, which are in the order of the buckets.
void set_start_offsets(model::Properties& properties, std::span<const model::Offset> starts);

// Returns the offset up to which a bucket of this topic has the source's records. Records of clients, which
// follow a promotion, do not count.
model::Offset mirrored_end(const model::TableInfo& topic, model::BucketId bucket,
                           const BucketSources& sources);

}  // namespace strom::client
