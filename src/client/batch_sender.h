// BatchSender: brings what a writer takes to the leaders of the buckets: one batch per bucket is filled,
// those that are full or old enough go into requests, and what was not acknowledged is sent again in the same
// order until it is. AppendWriter and UpsertWriter are made of it; a WriteProtocol tells how they differ.
// Lives on: the connection's loop. Upstream counterparts:
// client/write/{WriterClient,RecordAccumulator,Sender}.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/batch_queue.h"
#include "client/connection.h"
#include "client/log_rows.h"
#include "client/writer_options.h"
#include "model/table_info.h"

namespace strom::client {

// One batch per bucket, for one leader.
struct BatchRequest {
  struct Part {
    model::TableBucket bucket;
    rpc::Payload batch;
    int32_t bucket_count = 0;                                      // that its rows were routed with
    std::optional<std::string> original_partition = std::nullopt;  // of rows for the historical partition
  };
  int32_t acks = -1;
  model::TableId table;
  Millis timeout{};
  std::vector<Part> parts;
};

struct BatchAnswer {
  std::optional<model::PartitionId> partition;
  model::BucketId bucket;
  Result<model::Offset> offset;  // see WrittenBatch
  float pressure = 0;            // 0 to 1: how much slower the writer should be
  std::optional<std::string> original_partition = std::nullopt;
};

// What the request's answer says of one bucket.
template <class Bucket>
BatchAnswer answer_of(const Bucket& bucket, const std::optional<model::Offset>& offset) {
  // A duplicate is a batch whose first answer was lost.
  const bool written = !bucket.error || bucket.error->code == ErrorCode::kDuplicateSequence;
  return {bucket.partition, bucket.bucket,
          written ? Result<model::Offset>(offset.value_or(model::Offset(-1)))
                  : Result<model::Offset>(*bucket.error),
          0, bucket.original_partition_name};
}

class WriteProtocol {
 public:
  virtual ~WriteProtocol() = default;
  virtual std::unique_ptr<BatchEncoder> make_encoder(BatchNumber number) const = 0;
  virtual async::Task<Result<std::vector<BatchAnswer>>> send(Channel channel, BatchRequest request,
                                                             async::Deadline deadline) const = 0;
  // Returns the rows of a batch of its encoder. Only a sender that follows rebuilds needs it.
  virtual Result<std::vector<ChangedRow>> decode(const PendingBatch&) const {
    return Error{ErrorCode::kTableNotExist, "the table was rebuilt"};
  }
};

class BatchSender {
 public:
  struct Target;
  BatchSender(Connection& connection, model::TableInfo table, std::unique_ptr<const WriteProtocol> protocol,
              WriterOptions options);
  ~BatchSender();
  // Before all else.
  async::Task<Status> start(async::Deadline deadline);
  // Has it continue after a rebuild of the table, unless this is null. `adopt` adapts the writer to the new
  // table, and returns the protocol for that.
  using Adopt = std::function<Result<std::unique_ptr<const WriteProtocol>>(const model::TableInfo&)>;
  void follow_rebuilds(Adopt adopt) { adopt_ = std::move(adopt); }
  bool has_moved() const { return generation_ > 0; }
  // Returns the table that a rebuild has put in place of the one that it writes, if there is one.
  async::Task<std::optional<model::TableInfo>> find_rebuilt(async::Deadline deadline);

  // It stays as it was when the writer was opened.
  const model::TableInfo& table() const { return table_; }
  const WriterTotals& totals() const { return totals_; }

  // The table ("") or the partition of this name when a row can be added at once, else nullptr: await
  // target().
  Target* ready_target(const std::string& partition);
  // Waits while memory is full, and asks where the buckets are. Makes a partition that does not exist.
  async::Task<Result<Target*>> target(std::string partition, async::Deadline deadline);
  // For rows without a bucket key: one bucket until its batch is full, then another.
  model::BucketId any_bucket(Target& target);

  // See BatchEncoder::add().
  Status add(Target& target, model::BucketId bucket, const format::RowValue& row, format::ChangeType change);
  // See BatchQueue::add_block_rows().
  size_t add_block_rows(Target& target, model::BucketId bucket, const format::arrow::BlockRows& rows,
                        std::span<const uint32_t> chosen);
  void add_batch(Target& target, model::BucketId bucket, const MakeBatch& make, int32_t rows);

  // Sends what waits and returns when all that was added before is acknowledged.
  async::Task<Status> flush(async::Deadline deadline);
  // Gives up what is not acknowledged. Must run to its end before the sender goes away.
  async::Task<void> close();

 private:
  struct Request;

  async::Task<Result<std::shared_ptr<const Placement>>> place(model::PhysicalTablePath path,
                                                              async::Deadline deadline);
  async::Task<Result<model::WriterId>> new_writer_id(async::Deadline deadline);
  async::Task<Result<std::unique_ptr<Target>>> make_target(std::string partition, async::Deadline deadline);
  async::Deadline step_deadline(async::Deadline deadline) const;
  bool is_full() const;
  async::Task<Status> room(async::Deadline deadline);
  BatchQueue& queue(Target& target, model::BucketId bucket);
  // The same for a queue that is about to get rows.
  BatchQueue& activate(Target& target, model::BucketId bucket);
  void seal_all();
  // Returns why the servers have not acknowledged a batch, as the end of a message, or nothing.
  std::string trouble_note() const;

  async::Task<void> run();
  async::Instant send_what_is_ready();
  bool collect(Target& target, std::vector<Request>& requests, async::Instant& wake);
  async::Task<void> locate(Target* target);
  async::Task<void> send(Request request);
  async::Task<Result<std::vector<BatchAnswer>>> ask(model::ServerId leader, BatchRequest request);
  void hold(BatchQueue& queue, float pressure);
  void settle(Target& target, model::BucketId bucket, BatchQueue& queue);
  void fail(const Error& error);
  void give_up(const Error& error);
  void wake();
  // batch_sender_follow.cc
  bool is_quiet() const;
  bool may_be_unheard_of(ErrorCode code) const;
  async::Task<void> follow(Error cause);
  Result<std::vector<ChangedRow>> unwritten_rows();
  async::Task<Status> move_to(model::TableInfo next);

  Connection& connection_;
  const model::TableInfo table_;
  model::TableId table_id_ = table_.table_id;
  std::unique_ptr<const WriteProtocol> protocol_;
  Adopt adopt_;
  async::Instant moved_at_{INT64_MIN};
  bool is_following_ = false;  // It takes and sends nothing while it looks for a rebuilt table.
  int64_t generation_ = 0;     // It rises whenever the targets are replaced.
  const WriterOptions options_;
  QueueSettings queue_settings_;
  WriterTotals totals_;
  std::optional<Error> failed_;
  std::map<std::string, std::unique_ptr<Target>> targets_;  // by partition name, "" for the table
  std::vector<Target*> active_targets_;                     // those that have active queues
  size_t memory_ = 0;
  size_t added_bytes_ = 0;  // A repeatable writer flushes by this count of value bytes.
  bool woken_ = false;
  async::TaskScope scope_;
  async::WaitList work_;     // for run()
  async::WaitList settled_;  // something was acknowledged, or the sender has failed
};

}  // namespace strom::client
