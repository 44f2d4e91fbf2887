#include "log/writer_state.h"

#include <algorithm>

#include "model/writer_ranges.h"

namespace strom::log {

namespace {

// Each request adds such writers, so they must expire sooner than others. Their age counts from the newest.
size_t expire_range(WriterState::Windows& windows, const model::WriterRange& range) {
  model::Timestamp newest(0);
  for (const auto& [writer, window] : windows) {
    if (range.contains(writer)) newest = std::max(newest, window.last().timestamp);
  }
  return std::erase_if(windows, [&](const auto& entry) {
    return range.contains(entry.first) && entry.second.last().timestamp < newest - range.lifetime.count();
  });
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

void WriterState::replay(const format::LogBatchHeader& batch) {
  if (!batch.has_writer()) return;
  restore(batch.writer,
          {batch.sequence, batch.last_offset(), batch.last_offset_delta, batch.commit_timestamp});
}

void WriterState::restore(model::WriterId writer, const WrittenBatch& batch) {
  if (model::SourcePoint::is_source(writer)) {
    const auto end = model::SourcePoint::of(writer, batch.sequence);
    if (end.valid()) sources_.set(end.source, {end.position, batch.last_offset, batch.timestamp});
    return;
  }
  windows_[writer].add(batch);
  note_epoch(writer);
}

void WriterState::note_epoch(model::WriterId writer) {
  if (!model::Producer::is_producer(writer)) return;
  const model::Producer producer = model::Producer::of(writer);
  int16_t& newest = epochs_[producer.id];
  newest = std::max(newest, producer.epoch);
}

size_t WriterState::expire(model::Timestamp before) {
  size_t count =
      std::erase_if(windows_, [&](const auto& entry) { return entry.second.last().timestamp < before; });
  count += expire_range(windows_, model::kShortLivedWriters);
  count += expire_range(windows_, model::kSingleBatchWriters);
  std::erase_if(epochs_, [this](const auto& entry) {
    return !windows_.contains(model::Producer{entry.first, entry.second}.writer());
  });
  return count;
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
Status WriterStateUpdate::check_producer(model::Producer producer, model::BatchSequence first) const {
  const auto known = state_.epochs_.find(producer.id);
  if (known != state_.epochs_.end() && producer.epoch < known->second) {
    return make_error(ErrorCode::kInvalidProducerId,
                      "producer {} uses epoch {}, but has written with epoch {}", producer.id, producer.epoch,
                      known->second);
  }
  if (!window_.empty() || first.value == 0) return {};
  if (known != state_.epochs_.end()) {
    return make_error(ErrorCode::kOutOfOrderSequence,
                      "new epoch {} of producer {}: expected sequence 0, found {}", producer.epoch,
                      producer.id, first);
  }
  if (producer.id / model::Producer::kIdsPerMillisecond < expired_before_.value) return {};
  return make_error(ErrorCode::kUnknownWriterId, "unknown producer {}: expected sequence 0, found {}",
                    producer.id, first);
}

Result<std::optional<WrittenBatch>> WriterStateUpdate::add(model::WriterId writer,
                                                           const WrittenBatch& batch) {
  if (model::SourcePoint::is_source(writer)) {
    source_batches_.emplace_back(writer, batch);
    return std::optional<WrittenBatch>();
  }
  if (writer != writer_) turn_to(writer);
  if (model::kSingleBatchWriters.contains(writer)) {
    if (origin_ == AppendOrigin::kLeader && !window_.empty()) {
      if (window_.last().sequence == batch.sequence) return std::optional(window_.last());
      return make_error(ErrorCode::kOutOfOrderSequence,
                        "the batch at offset {} was first written with other rows or another schema",
                        window_.last().base_offset());
    }
    window_.add(batch);
    return std::optional<WrittenBatch>();
  }
  const bool is_producer = model::Producer::is_producer(writer);
  model::BatchSequence first = batch.sequence;
  if (is_producer) {
    first =
        model::BatchSequence(static_cast<int32_t>((int64_t{first.value} - batch.offset_delta) & INT32_MAX));
    if (origin_ == AppendOrigin::kLeader) STROM_TRY(check_producer(model::Producer::of(writer), first));
  }
  if (window_.empty()) {
    if (origin_ == AppendOrigin::kLeader && first.value != 0 && !is_producer) {
      return make_error(ErrorCode::kOutOfOrderSequence,
                        "unknown writer {} (new or expired): expected sequence 0, found {}", writer, first);
    }
    window_.add(batch);
    return std::optional<WrittenBatch>();
  }
  const model::BatchSequence expected = next_sequence(window_.last().sequence);
  if (origin_ == AppendOrigin::kFollower) {
    // The leader had forgotten the writer, and so does this log now.
    if (first != expected) window_ = WriterWindow();
    window_.add(batch);
    return std::optional<WrittenBatch>();
  }
  const std::optional<WrittenBatch> original = window_.find(batch.sequence);
  if (original && (!is_producer || original->offset_delta == batch.offset_delta)) return original;
  if (first != expected) {
    return make_error(ErrorCode::kOutOfOrderSequence,
                      "out of order sequence of writer {} at offset {}: expected {}, found {}", writer,
                      batch.base_offset(), expected, first);
  }
  window_.add(batch);
  return std::optional<WrittenBatch>();
}

void WriterStateUpdate::commit() {
  for (const auto& [writer, batch] : source_batches_) state_.restore(writer, batch);
  for (auto& [writer, window] : others_) {
    state_.windows_.insert_or_assign(writer, window);
    state_.note_epoch(writer);
  }
  if (!window_.empty() && state_.windows_.insert_or_assign(writer_, window_).second)
    state_.note_epoch(writer_);
}

}  // namespace strom::log
