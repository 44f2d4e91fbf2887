#include "log/writer_state.h"

#include <algorithm>

#include "model/writer_ranges.h"

namespace strom::log {

namespace {

model::BatchSequence first_sequence(model::WriterId writer, const WrittenBatch& batch) {
  if (!model::Producer::is_producer(writer)) return batch.sequence;
  return model::BatchSequence(
      static_cast<int32_t>((int64_t{batch.sequence.value} - batch.offset_delta) & INT32_MAX));
}

}  // namespace

model::BatchSequence next_sequence(model::BatchSequence sequence) {
  return sequence.value == INT32_MAX ? model::BatchSequence(0) : sequence.next();
}

void WriterWindow::add(const WrittenBatch& batch) {
  batches_[next_] = batch;
  next_ = static_cast<uint8_t>((next_ + 1) % kBatches);
  count_ = static_cast<uint8_t>(std::min<size_t>(count_ + 1, kBatches));
}

std::optional<WrittenBatch> WriterWindow::find(model::BatchSequence sequence) const {
  auto end = batches_.begin() + count_;
  auto found =
      std::find_if(batches_.begin(), end, [&](const WrittenBatch& b) { return b.sequence == sequence; });
  return found == end ? std::nullopt : std::optional(*found);
}

std::vector<WrittenBatch> WriterWindow::batches() const {
  std::vector<WrittenBatch> ordered;
  for (size_t i = kBatches - count_; i < kBatches; ++i) ordered.push_back(batches_[(next_ + i) % kBatches]);
  return ordered;
}

WriterState::Pool& WriterState::pool_of(model::WriterId writer) {
  if (model::kSingleBatchWriters.contains(writer)) return keys_;
  return model::kShortLivedWriters.contains(writer) ? short_lived_ : issued_;
}

WriterWindow& WriterState::window_for(model::WriterId writer, const WrittenBatch& batch) {
  Pool& pool = pool_of(writer);
  pool.newest = std::max(pool.newest, batch.timestamp);
  const auto [found, is_new] = windows_.try_emplace(writer);
  if (!is_new) return found->second;
  pool.by_offset.emplace(batch.last_offset, writer);
  if (model::Producer::is_producer(writer)) {
    const model::Producer producer = model::Producer::of(writer);
    int16_t& newest = epochs_[producer.id];
    newest = std::max(newest, producer.epoch);
  }
  return found->second;
}

void WriterState::replay(const format::LogBatchHeader& batch) {
  if (!batch.has_writer()) return;
  append(batch.writer,
         {batch.sequence, batch.last_offset(), batch.last_offset_delta, batch.commit_timestamp});
}

void WriterState::restore(model::WriterId writer, const WrittenBatch& batch) {
  if (!model::SourcePoint::is_source(writer)) return window_for(writer, batch).add(batch);
  const auto end = model::SourcePoint::of(writer, batch.sequence);
  if (end.valid()) sources_.set(end.source, {end.position, batch.last_offset, batch.timestamp});
}

void WriterState::append(model::WriterId writer, const WrittenBatch& batch) {
  if (model::SourcePoint::is_source(writer)) return restore(writer, batch);
  WriterWindow& window = window_for(writer, batch);
  // After a gap, the leader had forgotten the writer, and so does this log now.
  if (first_sequence(writer, batch) != next_sequence(window.last().sequence)) window = WriterWindow();
  window.add(batch);
  evict(pool_of(writer));
}

WriterState::Windows::iterator WriterState::longest_idle(Pool& pool) {
  while (true) {
    const auto [offset, writer] = pool.by_offset.top();
    const auto found = windows_.find(writer);
    if (found->second.last().last_offset == offset) return found;
    pool.by_offset.pop();
    pool.by_offset.emplace(found->second.last().last_offset, writer);
  }
}

void WriterState::forget_longest_idle(Pool& pool) {
  const model::WriterId writer = longest_idle(pool)->first;
  pool.by_offset.pop();
  windows_.erase(writer);
  if (!model::Producer::is_producer(writer)) return;
  const model::Producer producer = model::Producer::of(writer);
  const auto newest = epochs_.find(producer.id);
  if (newest != epochs_.end() && newest->second == producer.epoch) epochs_.erase(newest);
}

void WriterState::forget_before(Pool& pool, model::Timestamp before) {
  while (!pool.by_offset.empty() && longest_idle(pool)->second.last().timestamp < before)
    forget_longest_idle(pool);
}

// Each HTTP request adds writers, so those expire sooner than others. Their age counts from the newest.
void WriterState::evict(Pool& pool) {
  if (&pool == &keys_) return forget_before(pool, pool.newest - model::kSingleBatchWriters.lifetime.count());
  if (&pool == &short_lived_) forget_before(pool, pool.newest - model::kShortLivedWriters.lifetime.count());
  while (pool.by_offset.size() > limits_.writers) {
    const auto& [writer, window] = *longest_idle(pool);
    const bool may_retry = window.last().timestamp > pool.newest - kRetryTime.count();
    if (may_retry && pool.by_offset.size() <= kBurstFactor * limits_.writers) return;
    note_evicted(writer);
    forget_longest_idle(pool);
  }
}

size_t WriterState::limit(const WriterLimits& limits) {
  const size_t count = windows_.size();
  limits_ = limits;
  for (Pool* pool : {&issued_, &short_lived_, &keys_}) evict(*pool);
  return count - windows_.size();
}

size_t WriterState::expire(model::Timestamp before) {
  const size_t count = windows_.size();
  for (Pool* pool : {&issued_, &short_lived_, &keys_}) {
    evict(*pool);
    forget_before(*pool, before);
  }
  return count - windows_.size();
}

std::vector<model::WriterId> WriterState::highest_evicted() const {
  std::vector<model::WriterId> writers{issued_.highest_evicted, short_lived_.highest_evicted};
  std::erase(writers, model::kNoWriter);
  return writers;
}

void WriterState::note_evicted(model::WriterId writer) {
  Pool& pool = pool_of(writer);
  pool.highest_evicted = std::max(pool.highest_evicted, writer);
}

Status WriterState::admit_key(model::Timestamp now) {
  if (keys_.by_offset.size() < limits_.keys) return {};
  // The new key would replace an expired one.
  if (longest_idle(keys_)->second.last().timestamp < now - model::kSingleBatchWriters.lifetime.count())
    return {};
  return make_error(
      ErrorCode::kOperationNotAttempted,
      "the bucket has {} batches with an Idempotency-Key from the last 24 hours, the limit is {}; "
      "retry later, omit the key, or raise strom.log.max-idempotency-keys",
      keys_.by_offset.size(), limits_.keys);
}

void WriterStateUpdate::turn_to(model::WriterId writer) {
  if (!window_.empty()) others_.insert_or_assign(writer_, window_);
  writer_ = writer;
  if (const auto changed = others_.find(writer); changed != others_.end()) {
    window_ = changed->second;
  } else {
    const auto known = state_.windows_.find(writer);
    window_ = known == state_.windows_.end() ? WriterWindow() : known->second;
  }
}

// A leader appends one Kafka batch at a time, so the committed epochs are the newest.
Status WriterStateUpdate::check_epoch(model::Producer producer, model::BatchSequence first) const {
  const auto known = state_.epochs_.find(producer.id);
  if (known == state_.epochs_.end()) return {};
  if (producer.epoch < known->second) {
    return make_error(ErrorCode::kInvalidProducerId,
                      "producer {} uses epoch {}, but has written with epoch {}", producer.id, producer.epoch,
                      known->second);
  }
  if (!window_.empty() || first.value == 0) return {};
  return make_error(ErrorCode::kOutOfOrderSequence,
                    "new epoch {} of producer {}: expected sequence 0, found {}", producer.epoch, producer.id,
                    first);
}

// A Kafka producer also keeps its sequence when its topic is recreated or restored.
Status WriterStateUpdate::check_unknown(model::BatchSequence first) const {
  if (first.value == 0) return {};
  const bool may_be_forgotten =
      model::Producer::is_producer(writer_) || writer_ <= state_.pool_of(writer_).highest_evicted;
  if (first.value < 0 || !may_be_forgotten) {
    return make_error(ErrorCode::kOutOfOrderSequence,
                      "unknown writer {} (new or expired): expected sequence 0, found {}", writer_, first);
  }
  if (may_resume_) return {};
  return make_error(ErrorCode::kUnknownWriterId,
                    "unknown writer {} continues at sequence {}; retry, starting with the oldest "
                    "unacknowledged batch",
                    writer_, first);
}

Result<std::optional<WrittenBatch>> WriterStateUpdate::check(const WrittenBatch& batch) const {
  const bool is_key = model::kSingleBatchWriters.contains(writer_);
  const bool is_producer = model::Producer::is_producer(writer_);
  const model::BatchSequence first = first_sequence(writer_, batch);
  if (is_producer) STROM_TRY(check_epoch(model::Producer::of(writer_), first));
  if (window_.empty()) {
    STROM_TRY(is_key ? state_.admit_key(batch.timestamp) : check_unknown(first));
    return std::optional<WrittenBatch>();
  }
  if (is_key) {
    if (window_.last().sequence == batch.sequence) return std::optional(window_.last());
    return make_error(ErrorCode::kOutOfOrderSequence,
                      "the batch at offset {} was first written with other rows or another schema",
                      window_.last().base_offset());
  }
  const std::optional<WrittenBatch> original = window_.find(batch.sequence);
  if (original && (!is_producer || original->offset_delta == batch.offset_delta)) return original;
  const model::BatchSequence expected = next_sequence(window_.last().sequence);
  if (first == expected) return std::optional<WrittenBatch>();
  return make_error(ErrorCode::kOutOfOrderSequence,
                    "out of order sequence of writer {} at offset {}: expected {}, found {}", writer_,
                    batch.base_offset(), expected, first);
}

Result<std::optional<WrittenBatch>> WriterStateUpdate::add(model::WriterId writer,
                                                           const WrittenBatch& batch) {
  if (origin_ == AppendOrigin::kLeader && !model::SourcePoint::is_source(writer)) {
    if (writer != writer_) turn_to(writer);
    if (const auto original = STROM_TRY(check(batch))) return original;
    window_.add(batch);
  }
  if (last_batch_) earlier_batches_.push_back(*last_batch_);
  last_batch_.emplace(writer, batch);
  return std::optional<WrittenBatch>();
}

void WriterStateUpdate::commit() {
  for (const auto& [writer, batch] : earlier_batches_) state_.append(writer, batch);
  if (last_batch_) state_.append(last_batch_->first, last_batch_->second);
}

}  // namespace strom::log
