// How a fetch session learns which of its buckets have changed, without visiting the others.
//     session's shard                                            bucket's shard
//     ChangedBuckets  <-- Subscription, one for each bucket <--  Subscribers, in the Replica
// A replica arms a subscription before it is read. Its next change puts the bucket on the session's list,
// once. In the other direction, the replica sees when the session last made a request.
// Rules: docs/decisions/0093-fetch-sessions.md. Fluss has no counterpart; Kafka has KIP-227.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <vector>

#include "async/wait_list.h"
#include "model/table_bucket.h"

namespace strom::replica {

// Any thread, because a session moves between shards with its connection.
class ChangedBuckets {
 public:
  // A pause between two requests that is longer than `silence` restarts steady_since().
  ChangedBuckets(async::Instant now, async::Duration silence)
      : silence_(silence), last_request_(now.ns), steady_since_(now.ns) {}

  void add(const model::TableBucket& bucket);
  // Returns the buckets that were added since the last call. One may be listed more than once.
  std::vector<model::TableBucket> take();
  // The next add() or close() notifies `waiter` on its loop. Returns false, and keeps no waiter, if the list
  // is closed or not empty. Null removes the waiter. See FetchWaits::wait().
  bool set_waiter(std::shared_ptr<async::WaitList> waiter);
  // Empties the list permanently.
  void close();

  void note_request(async::Instant now);
  async::Instant last_request() const { return {last_request_.load()}; }
  async::Instant steady_since() const { return {steady_since_.load()}; }

 private:
  const async::Duration silence_;
  std::atomic<int64_t> last_request_;
  std::atomic<int64_t> steady_since_;
  std::mutex mutex_;
  std::vector<model::TableBucket> buckets_;
  std::shared_ptr<async::WaitList> waiter_;
  bool closed_ = false;
};

// One bucket's membership in a session. Any thread.
class Subscription {
 public:
  Subscription(std::shared_ptr<ChangedBuckets> session, const model::TableBucket& bucket)
      : session_(std::move(session)), bucket_(bucket) {}

  // The bucket leaves the session: later requests do not count as fetches of it.
  void end();
  bool has_ended() const { return ended_at_.load() != async::Instant::never().ns; }
  // When the last request that included the bucket arrived.
  async::Instant last_fetch() const;
  async::Instant steady_since() const { return session_->steady_since(); }

 private:
  friend class Subscribers;

  const std::shared_ptr<ChangedBuckets> session_;
  const model::TableBucket bucket_;
  std::atomic<int64_t> ended_at_ = async::Instant::never().ns;
  // These two belong to the bucket's shard.
  bool is_listed_ = false;
  bool is_armed_ = false;
};

// The subscriptions that wait for the next change of one replica. Lives on: the bucket's shard.
class Subscribers {
 public:
  void arm(const std::shared_ptr<Subscription>& subscription);
  static void disarm(Subscription& subscription) { subscription.is_armed_ = false; }
  // Reports the bucket to the sessions of all armed subscriptions, and disarms them.
  void notify();

 private:
  std::vector<std::shared_ptr<Subscription>> listed_;
};

}  // namespace strom::replica
