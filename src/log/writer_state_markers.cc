// What a WriterState does for Kafka producers that use transactions.
#include <algorithm>
#include <utility>

#include "log/writer_state.h"

namespace strom::log {

using model::Producer;

bool LastMarker::covers(model::TransactionNumber transaction) const {
  if (number.value < 0) return false;
  return ((int64_t{number.value} - (transaction.value & INT32_MAX)) & INT32_MAX) <= INT32_MAX / 2;
}

void WriterState::restore(Producer producer, const LastMarker& marker) {
  WriterWindow& window = window_for(producer.writer(), {marker.offset, marker.timestamp});
  if (producer.epoch > window.epoch_) window.start_epoch(producer.epoch);
  window.has_marker_ = true;
  markers_[producer.id] = marker;
  if (!std::exchange(window.is_queued_, true))
    issued_.by_offset.emplace(marker.offset, Producer{producer.id, 0}.writer());
}

void WriterState::append_marker(Producer producer, const WrittenBatch& batch, bool aborts) {
  transactions_.end(producer.id, batch.last_offset, aborts);
  const LastMarker* previous = last_marker(producer.id);
  LastMarker marker = previous != nullptr ? *previous : LastMarker();
  if (batch.sequence.value >= 0) marker.number = batch.sequence;
  marker.offset = batch.last_offset;
  marker.timestamp = batch.timestamp;
  if (producer.epoch > epoch_of(producer.id).value_or(producer.epoch)) marker.raised_epoch = true;
  restore(producer, marker);
  evict(issued_);
}

bool WriterState::is_in_transaction(model::WriterId writer) const {
  return Producer::is_producer(writer) && transactions_.find_open(Producer::of(writer).id) != nullptr;
}

// These expire out of the heap's order, so the heap is rebuilt.
size_t WriterState::expire_transactional(model::Timestamp now) {
  const size_t expired = std::erase_if(markers_, [&](const auto& marker) {
    const auto entry = windows_.find(Producer{marker.first, 0}.writer());
    if (last_use(*entry).timestamp >= now - kTransactionalExpiration.count() ||
        is_in_transaction(entry->first))
      return false;
    windows_.erase(entry);
    return true;
  });
  if (expired == 0) return 0;
  issued_.size -= expired;
  issued_.by_offset = {};
  for (const auto& entry : windows_) {
    if (entry.second.is_queued_ && &pool_of(entry.first) == &issued_)
      issued_.by_offset.emplace(last_use(entry).offset, entry.first);
  }
  return expired;
}

std::optional<int16_t> WriterState::epoch_of(int64_t producer_id) const {
  const auto found = windows_.find(Producer{producer_id, 0}.writer());
  return found == windows_.end() ? std::nullopt : std::optional(found->second.epoch_);
}

const LastMarker* WriterState::last_marker(int64_t producer_id) const {
  const auto found = markers_.find(producer_id);
  return found == markers_.end() ? nullptr : &found->second;
}

std::vector<model::ActiveProducer> WriterState::producers() const {
  std::vector<model::ActiveProducer> producers;
  for (const auto& entry : windows_) {
    if (!Producer::is_producer(entry.first)) continue;
    const WriterWindow& window = entry.second;
    const Producer producer = Producer::of(writer_of(entry));
    const model::OpenTransaction* open = transactions_.find_open(producer.id);
    producers.push_back({.producer = producer,
                         .last_sequence = window.empty() ? model::kNoSequence : window.last().sequence,
                         .last_timestamp = last_use(entry).timestamp,
                         .has_marker = window.has_marker_,
                         .open_from = open != nullptr ? std::optional(open->first_offset) : std::nullopt});
  }
  std::ranges::sort(producers, {}, [](const model::ActiveProducer& one) { return one.producer.id; });
  return producers;
}

}  // namespace strom::log
