#include "server/core/batch_order.h"

#include "model/topic.h"

namespace strom::server {

namespace {

uint64_t sequence_key(const BatchOrder::Batch& batch) {
  constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;
  const uint64_t key =
      (static_cast<uint64_t>(batch.writer.value) * kGoldenRatio + batch.bucket) * kGoldenRatio;
  return key ^ (key >> 40);
}

// Sequences wrap at 2^31.
bool sequence_precedes(model::BatchSequence earlier, model::BatchSequence later) {
  return ((int64_t{earlier.value} - later.value) & INT32_MAX) > INT32_MAX / 2;
}

}  // namespace

BatchOrder::Request::~Request() {
  for (size_t i = 0; i < size_; ++i) order_.end(at(i).batch, at(i).appended, loop_);
}

BatchRank BatchOrder::Request::add(const Batch& batch) {
  Member& member = size_++ == 0 ? first_ : others_.emplace_back();
  member = {batch, order_.begin(batch, loop_)};
  return member.rank;
}

Error BatchOrder::Request::retriable(const Member& member, Error error) {
  // Kafka reports a gap in this way, and its clients then send both batches again.
  const bool is_gap =
      member.rank == BatchRank::kAfterRefused && model::Producer::is_producer(member.batch.writer);
  error.code = is_gap ? ErrorCode::kOutOfOrderSequence : ErrorCode::kNotLeaderOrFollower;
  return error;
}

void BatchOrder::sweep(Stripe& stripe, async::Instant now) {
  if (now < stripe.next_sweep) return;
  stripe.next_sweep = now + kRefusalLifetime;
  stripe.overflowed = false;
  std::erase_if(stripe.refusals, [&](const auto& one) { return one.second.time + kRefusalLifetime < now; });
}

// Clients retry their batches in order, so the earliest refused batch is the oldest when it comes again.
BatchRank BatchOrder::begin(const Batch& batch, const async::EventLoop& loop) {
  if (batch.writer == model::kNoWriter) return BatchRank::kUnknown;
  const uint64_t key = sequence_key(batch);
  Stripe& stripe = stripes_[key % kStripes];
  const std::lock_guard lock(stripe.mutex);
  const bool is_alone = stripe.in_flight[key / kStripes % kCounters]++ == 0;
  if (!stripe.refusals.empty() || stripe.overflowed) sweep(stripe, loop.now());
  if (const auto found = stripe.refusals.find(key); found != stripe.refusals.end()) {
    Refusal& refused = found->second;
    if (sequence_precedes(refused.sequence, batch.sequence) && loop.now() < refused.time + kRetryTimeout)
      return BatchRank::kAfterRefused;
    const bool is_retry = refused.sequence == batch.sequence;
    refused = {batch.sequence, loop.now()};
    return is_retry ? BatchRank::kOldest : BatchRank::kUnknown;
  }
  if (!is_alone || stripe.overflowed) return BatchRank::kUnknown;
  return standalone_ ? BatchRank::kOldest : BatchRank::kOldestHere;
}

void BatchOrder::end(const Batch& batch, bool appended, const async::EventLoop& loop) {
  if (batch.writer == model::kNoWriter) return;
  const uint64_t key = sequence_key(batch);
  Stripe& stripe = stripes_[key % kStripes];
  const std::lock_guard lock(stripe.mutex);
  --stripe.in_flight[key / kStripes % kCounters];
  const auto found = stripe.refusals.find(key);
  if (found != stripe.refusals.end() && appended) {
    if (!sequence_precedes(batch.sequence, found->second.sequence)) stripe.refusals.erase(found);
  } else if (found != stripe.refusals.end()) {
    if (!sequence_precedes(found->second.sequence, batch.sequence))
      found->second = {batch.sequence, loop.now()};
  } else if (!appended) {
    if (stripe.refusals.size() == kMaxRefusals / kStripes) {
      stripe.refusals.clear();
      stripe.overflowed = true;
      stripe.next_sweep = loop.now() + kRefusalLifetime;
    }
    stripe.refusals.emplace(key, Refusal{batch.sequence, loop.now()});
  }
}

}  // namespace strom::server
