// TopicSender: delivers the batches of a TopicWriter. A request has the waiting batches of all buckets that
// one server leads, and a bucket is in one request at a time. An idle sender has no task and no timer.
// Internal to src/client. Lives on: the connection's loop.
#pragma once

#include <list>
#include <map>
#include <string>

#include "client/bucket_positions.h"
#include "client/connection.h"
#include "client/topic_writer.h"
#include "rpc/messages/produce_log.h"

namespace strom::client {

class TopicSender {
 public:
  struct Batch {
    model::Offset end;
    int32_t records = 0;
    Slice bytes = {};  // empty for a gap
    size_t memory = 0;
  };
  struct Lane {
    model::Offset committed;  // The first batch begins here.
    model::LeaderEpoch loss_epoch;
    std::list<Batch> batches = {};
    bool is_sent = false;  // A request, or the pause after one, has it.
    std::optional<async::Instant> failing_since = std::nullopt;

    model::Offset end() const { return batches.empty() ? committed : batches.back().end; }
  };

  // `table` outlives the sender, and `options.memory` is set.
  TopicSender(Connection& connection, const model::TableInfo& table, TopicWriterOptions options);

  const TopicWriterOptions& options() const { return options_; }
  const SourceWriterTotals& totals() const { return totals_; }
  const std::optional<Error>& failure() const { return failure_; }
  Status status() const { return failure_ ? Status(*failure_) : Status(); }
  // Stops sending, and returns the first failure.
  Error fail(const Error& error);

  int32_t lane_count() const { return static_cast<int32_t>(lanes_.size()); }
  const Lane& lane(model::BucketId bucket) const { return lanes_.at(static_cast<size_t>(bucket.value)); }
  // Adds a lane for each further bucket that `stored` has, and moves unused lanes to their start offsets.
  Status add_lanes(const TablePositions& stored);
  // The batch begins at the lane's end.
  void push(model::BucketId bucket, Batch batch);

  // See TopicWriter.
  async::Task<Status> wait_for_room(async::Deadline deadline);
  async::Task<Status> flush(async::Deadline deadline);
  async::Task<Result<std::vector<model::Offset>>> checkpoint(async::Deadline deadline);
  async::Task<void> close();

 private:
  struct Request {
    std::optional<model::ServerId> leader;
    std::vector<model::BucketId> buckets = {};
    rpc::ProduceLogRequest message = {};
    size_t bytes = 0;
  };
  using Refusals = std::map<model::BucketId, Error>;

  Lane& lane_of(model::BucketId bucket) { return lanes_[static_cast<size_t>(bucket.value)]; }
  Result<model::Offset> stored_end(model::BucketId bucket, const BucketSources& stored) const;
  Result<model::Offset> verified_end(model::BucketId bucket, const BucketSources& stored,
                                     model::Offset expected) const;
  void pop(Lane& lane);
  Error timed_out() const;
  void wake();
  async::Task<void> dispatch();
  void start_requests(const Placement& placement);
  void add_to(Request& request, model::BucketId bucket);
  async::Task<void> deliver(Request request);
  async::Task<Refusals> send(Request& request);
  async::Task<Status> recover(model::BucketId bucket, Error refusal);
  void release(model::BucketId bucket);

  Connection& connection_;
  const model::TableInfo& table_;
  const TopicWriterOptions options_;
  std::vector<Lane> lanes_;           // by bucket; no reference is held across a wait
  std::list<model::BucketId> ready_;  // those with batches that are not sent, longest waiting first
  std::map<model::ServerId, int> in_flight_;
  bool dispatches_ = false;
  Backoff backoff_;
  SourceWriterTotals totals_;
  std::string retry_reason_;
  std::optional<Error> failure_;
  async::WaitList settled_;
  async::TaskScope scope_;
};

}  // namespace strom::client
