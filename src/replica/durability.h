// Durability: decides when the rows that a leader has appended are committed. IsrDurability waits for the
// in-sync replicas, and WalDurability for the write-ahead log. A Replica owns one for its whole life.
// Lives on: the bucket's shard.
#pragma once

#include "async/scope.h"
#include "model/assignment.h"
#include "replica/followers.h"

namespace strom::replica {

struct AppendAnswer {
  model::Offset base_offset;
};

class WalDurability;
struct WalLoad;

// How many replicas must have a batch before its writer hears of it. The numbers are those of the wire.
enum class Acks : int32_t { kAll = -1, kNone = 0, kLeader = 1 };

class Durability {
 public:
  virtual ~Durability() = default;

  // Readies the log for a new leader epoch, before the replica takes that role.
  virtual async::Task<Status> prepare_term(const model::LeaderAndIsr& role, async::StopSource& stop) = 0;
  // Returns the log's lost_at() for a role in a loss epoch that is new to the replica.
  virtual async::Task<Result<model::Offset>> find_loss(const model::LeaderAndIsr& role) = 0;
  // Fails with kNotEnoughReplicas if the leader must not take such a write now.
  virtual Status admit(Acks acks) const = 0;
  // Whether the response to such a write waits for the high watermark.
  virtual bool awaits_commit(Acks acks) const = 0;
  // Names what that response waits for, in an error message.
  virtual std::string_view awaited() const = 0;
  // Starts to commit what the leader has appended.
  virtual void note_append() = 0;
  // Returns how far the leader's high watermark may move, or nothing if it must stand still.
  virtual std::optional<model::Offset> durable_end() const = 0;
  // Returns the error for the client. A deposed leader lacks what its clients have from its successor, so an
  // error that blames them becomes kNotLeaderOrFollower unless no other server can be leading.
  virtual async::Task<Error> refusal(Error error) const = 0;

  // The defaults of the following calls suit a bucket without followers.
  // Follows each order to lead. `new_term` is false if the replica already led in that epoch.
  virtual void lead(bool /*new_term*/) {}
  virtual void stop_leading() {}
  // Whether no write may be acknowledged for now, even if the high watermark has passed it.
  virtual bool holds_commits() const { return false; }
  // Returns the minimum of the server, or that of the topic if it is higher.
  virtual size_t min_in_sync() const { return 1; }
  virtual void update_min_in_sync() {}
  // Asks the coordinator to change the ISR if a follower lags or has caught up.
  virtual void review_in_sync() {}
  // These two work like those of Followers, and only while the replica leads.
  virtual Status hear(const Followers::Claim& /*claim*/) { return {}; }
  virtual bool tell(model::ServerId /*follower*/) { return false; }
  // Whether the leader may send readers to this follower.
  virtual bool can_serve_reads(model::ServerId /*follower*/) const { return false; }

  // The defaults of the following calls suit a bucket without a write-ahead log.
  virtual WalDurability* wal() { return nullptr; }
  virtual WalLoad* wal_load() const { return nullptr; }
  // Retention must keep the log from this offset on, even if it has expired.
  virtual model::Offset retain_from() const { return model::Offset(INT64_MAX); }
  // Whether the replica leads, and has yet to upload committed rows that the write-ahead log may have lost.
  virtual bool has_only_copy() const { return false; }
  virtual void close() {}

 protected:
  static bool blames_client(const Error& error) {
    return error.code == ErrorCode::kOutOfOrderSequence || error.code == ErrorCode::kUnknownWriterId ||
           error.code == ErrorCode::kLogOffsetOutOfRange;
  }
  static Error may_be_deposed(const model::TableBucket& bucket, const Error& error) {
    return make_error(ErrorCode::kNotLeaderOrFollower,
                      "the leader of bucket {} may have changed; refresh the metadata: {}", bucket,
                      error.message);
  }
};

}  // namespace strom::replica
