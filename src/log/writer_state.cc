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

int16_t writer_epoch(model::WriterId writer) {
  return model::Producer::is_producer(writer) ? model::Producer::of(writer).epoch : int16_t{0};
}

model::WriterId window_key(model::WriterId writer) {
  return model::WriterId(writer.value - writer_epoch(writer));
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

WriterWindow& WriterState::window_for(model::WriterId writer, LastUse use) {
  Pool& pool = pool_of(writer);
  pool.newest = std::max(pool.newest, use.timestamp);
  const auto [found, is_new] = windows_.try_emplace(window_key(writer));
  if (!is_new) return found->second;
  pool.by_offset.emplace(use.offset, found->first);
  ++pool.size;
  found->second.epoch_ = writer_epoch(writer);
  found->second.is_queued_ = true;
  return found->second;
}

void WriterState::replay(const format::LogBatchHeader& batch) {
  if (!batch.has_writer()) return;
  append(batch.writer, {batch.sequence, batch.last_offset(), batch.last_offset_delta, batch.commit_timestamp},
         batch.transaction_role());
}

void WriterState::restore(model::WriterId writer, const WrittenBatch& batch) {
  if (model::SourcePoint::is_source(writer)) {
    const auto end = model::SourcePoint::of(writer, batch.sequence);
    if (end.valid()) sources_.set(end.source, {end.position, batch.last_offset, batch.timestamp});
    return;
  }
  WriterWindow& window = window_for(writer, {batch.last_offset, batch.timestamp});
  // The snapshots of earlier releases list every epoch.
  if (writer_epoch(writer) < window.epoch_) return;
  if (writer_epoch(writer) > window.epoch_) window.start_epoch(writer_epoch(writer));
  window.add(batch);
}

void WriterState::append(model::WriterId writer, const WrittenBatch& batch, format::TransactionRole role) {
  if (model::SourcePoint::is_source(writer)) return restore(writer, batch);
  if (role != format::TransactionRole::kNone && model::Producer::is_producer(writer)) [[unlikely]] {
    const model::Producer producer = model::Producer::of(writer);
    if (role != format::TransactionRole::kData)
      return append_marker(producer, batch, role != format::TransactionRole::kCommit);
    if (transactions_.find_open(producer.id) == nullptr) {
      const model::BatchSequence first = first_sequence(writer, batch);
      const auto known = windows_.find(window_key(writer));
      const bool follows = known != windows_.end() && !known->second.empty() &&
                           first == next_sequence(known->second.last().sequence);
      transactions_.open({.producer = producer,
                          .first_offset = batch.base_offset(),
                          .started = batch.timestamp,
                          .is_resumed = first.value != 0 && !follows});
    }
  }
  WriterWindow& window = window_for(writer, {batch.last_offset, batch.timestamp});
  // After a gap or with an older epoch, the leader had forgotten the writer, and so does this log now.
  if (writer_epoch(writer) != window.epoch_ ||
      first_sequence(writer, batch) != next_sequence(window.last().sequence))
    window.start_epoch(writer_epoch(writer));
  window.add(batch);
  evict(pool_of(writer));
}

model::WriterId WriterState::writer_of(const Windows::value_type& entry) {
  return model::WriterId(entry.first.value + entry.second.epoch_);
}

WriterState::LastUse WriterState::last_use(const Windows::value_type& entry) const {
  const auto& [writer, window] = entry;
  if (window.has_marker_) {
    const LastMarker& marker = markers_.at(model::Producer::of(writer).id);
    if (window.empty() || marker.offset > window.last().last_offset) return {marker.offset, marker.timestamp};
  }
  return {window.last().last_offset, window.last().timestamp};
}

WriterState::Windows::iterator WriterState::longest_idle(Pool& pool) {
  while (!pool.by_offset.empty()) {
    const auto [offset, writer] = pool.by_offset.top();
    const auto found = windows_.find(writer);
    const model::Offset used = last_use(*found).offset;
    const bool is_open = is_in_transaction(writer);
    if (used == offset && !is_open) return found;
    pool.by_offset.pop();
    found->second.is_queued_ = !is_open;
    if (!is_open) pool.by_offset.emplace(used, writer);
  }
  return windows_.end();
}

void WriterState::forget(Pool& pool, Windows::iterator longest_idle) {
  pool.by_offset.pop();
  --pool.size;
  if (longest_idle->second.has_marker_) markers_.erase(model::Producer::of(longest_idle->first).id);
  windows_.erase(longest_idle);
}

void WriterState::forget_before(Pool& pool, model::Timestamp before) {
  while (true) {
    const auto idle = longest_idle(pool);
    if (idle == windows_.end() || last_use(*idle).timestamp >= before) return;
    forget(pool, idle);
  }
}

// Each HTTP request adds writers, so those expire sooner than others. Their age counts from the newest.
void WriterState::evict(Pool& pool) {
  if (&pool == &keys_) return forget_before(pool, pool.newest - model::kSingleBatchWriters.lifetime.count());
  if (&pool == &short_lived_) forget_before(pool, pool.newest - model::kShortLivedWriters.lifetime.count());
  while (pool.size > limits_.writers) {
    const auto idle = longest_idle(pool);
    if (idle == windows_.end()) return;
    const bool may_retry = last_use(*idle).timestamp > pool.newest - kRetryTime.count();
    if (may_retry && pool.size <= kBurstFactor * limits_.writers) return;
    note_evicted(writer_of(*idle));
    forget(pool, idle);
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
    const auto known = state_.windows_.find(window_key(writer));
    window_ = known == state_.windows_.end() ? WriterWindow() : known->second;
  }
}

Status WriterStateUpdate::check_epoch(model::Producer producer, model::BatchSequence first) const {
  if (window_.empty() && !window_.has_marker_) return {};
  if (producer.epoch < window_.epoch_) {
    return make_error(ErrorCode::kInvalidProducerId,
                      "producer {} uses epoch {}, but has written with epoch {}", producer.id, producer.epoch,
                      window_.epoch_);
  }
  const bool is_new =
      producer.epoch > window_.epoch_ || (window_.empty() && state_.markers_.at(producer.id).raised_epoch);
  if (!is_new || first.value == 0) return {};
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
  if (window_.empty() || writer_epoch(writer_) != window_.epoch_) {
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

Result<std::optional<WrittenBatch>> WriterStateUpdate::add(model::WriterId writer, const WrittenBatch& batch,
                                                           format::TransactionRole role) {
  if (origin_ == AppendOrigin::kLeader && !model::SourcePoint::is_source(writer) &&
      role <= format::TransactionRole::kData) {
    if (writer != writer_) turn_to(writer);
    if (const auto original = STROM_TRY(check(batch))) return original;
    if (writer_epoch(writer) != window_.epoch_) window_.start_epoch(writer_epoch(writer));
    window_.add(batch);
  }
  if (last_batch_) earlier_batches_.push_back(*last_batch_);
  last_batch_ = Added{writer, batch, role};
  return std::optional<WrittenBatch>();
}

void WriterStateUpdate::commit() {
  for (const auto& [writer, batch, role] : earlier_batches_) state_.append(writer, batch, role);
  if (last_batch_) state_.append(last_batch_->writer, last_batch_->batch, last_batch_->role);
}

}  // namespace strom::log
