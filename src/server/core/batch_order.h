// BatchOrder: finds out whether a batch is the oldest that its writer has yet to get acknowledged. Only that
// batch may resume the sequence of a writer that the log has forgotten; a later one would overtake it
// (INV-5). One per server, because a retry may use another connection. Any thread. Rationale:
// docs/decisions/0086-bounded-state.md.
#pragma once

#include <array>
#include <mutex>
#include <unordered_map>
#include <vector>

#include "async/event_loop.h"
#include "base/result.h"
#include "model/ids.h"

namespace strom::server {

enum class BatchRank : uint8_t {
  kUnknown,
  kAfterRefused,  // An earlier batch was refused, and its retry is expected.
  kOldestHere,    // An earlier batch can only be on its way to another server.
  kOldest,
};

// A bucket in its first leader epoch has had no other leader.
inline bool may_resume(BatchRank rank, model::LeaderEpoch epoch) {
  return rank == BatchRank::kOldest || (rank == BatchRank::kOldestHere && epoch == model::LeaderEpoch(0));
}

class BatchOrder {
 public:
  // A refused batch that is not retried for this long no longer blocks later ones.
  static constexpr async::Duration kRetryTimeout = std::chrono::seconds(30);
  static constexpr async::Duration kRefusalLifetime = std::chrono::minutes(5);
  static constexpr size_t kMaxRefusals = 65'536;

  struct Batch {
    model::WriterId writer = model::kNoWriter;
    uint64_t bucket = 0;              // a hash
    model::BatchSequence sequence{};  // of a Kafka batch: that of its first record
  };

  // The batches of one request. When it is destroyed, those that were not appended count as refused.
  class Request {
   public:
    Request(BatchOrder& order, async::EventLoop& loop) : order_(order), loop_(loop) {}
    Request(const Request&) = delete;
    Request& operator=(const Request&) = delete;
    ~Request();

    // Must be called in the order of the connection's requests.
    BatchRank add(const Batch& batch);
    size_t size() const { return size_; }
    // Takes the outcome of a batch, and replaces kUnknownWriterId with an error that clients retry.
    template <class T>
    void settle(size_t index, Result<T>& outcome) {
      at(index).appended = outcome.ok();
      if (outcome.code() == ErrorCode::kUnknownWriterId) outcome = retriable(at(index), outcome.error());
    }

   private:
    struct Member {
      Batch batch;
      BatchRank rank = BatchRank::kUnknown;
      bool appended = false;
    };
    Member& at(size_t index) { return index == 0 ? first_ : others_[index - 1]; }
    static Error retriable(const Member& member, Error error);

    BatchOrder& order_;
    async::EventLoop& loop_;
    Member first_;  // A request with one batch needs no allocation.
    std::vector<Member> others_;
    size_t size_ = 0;
  };

  explicit BatchOrder(bool standalone) : standalone_(standalone) {}

  // Each call of begin() needs one of end().
  BatchRank begin(const Batch& batch, const async::EventLoop& loop);
  void end(const Batch& batch, bool appended, const async::EventLoop& loop);

 private:
  static constexpr size_t kStripes = 64;
  static constexpr size_t kCounters = 256;

  // The earliest refused batch of a writer in a bucket.
  struct Refusal {
    model::BatchSequence sequence;
    async::Instant time;
  };
  struct Stripe {
    std::mutex mutex;
    std::array<uint32_t, kCounters> in_flight{};  // Writers share counters, which at worst costs a retry.
    std::unordered_map<uint64_t, Refusal> refusals;
    async::Instant next_sweep{0};
    bool overflowed = false;  // Refusals were dropped early since the last sweep.
  };

  static void sweep(Stripe& stripe, async::Instant now);

  const bool standalone_;
  std::array<Stripe, kStripes> stripes_;
};

}  // namespace strom::server
