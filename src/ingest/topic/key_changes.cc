#include "ingest/topic/key_changes.h"

#include <algorithm>

#include "text/storable.h"

namespace strom::ingest::topic {

std::optional<std::string> key_change_id(const std::string& topic, const DebeziumEvent& event) {
  const bool deletes = event.operation == "d";
  if (!event.key || (!deletes && event.operation != "c") || (!event.lsn && !event.other_key))
    return std::nullopt;
  std::string id = fmt::format("{} {}", topic, event.lsn.value_or(-1));
  if (!event.other_key) return id;
  const std::string own = format::debug_text(*event.key);
  const std::string other = format::debug_text(*event.other_key);
  return fmt::format("{} {} {}", id, deletes ? own : other, deletes ? other : own);
}

void OldRows::put(const std::string& id, std::optional<OldRow> row, std::optional<int64_t> lsn) {
  erase(id);
  size_t bytes = 2 * (sizeof(Entry) + id.size());
  if (row) {
    for (auto& [name, cell] : *row) {
      bool rounded = false;
      const Result<size_t> size = text::check_storable(cell.second, cell.first, rounded);
      bytes += sizeof(OldRow::value_type) + name.size() + (size.ok() ? *size : 0);
    }
  }
  while (!entries_.empty() && bytes_ + bytes > max_bytes_) {
    note_forgotten(entries_.front().lsn);
    erase(entries_.front().id);
  }
  bytes_ += bytes;
  by_id_[id] = entries_.insert(entries_.end(), {id, std::move(row), bytes, lsn});
}

const std::optional<OldRow>* OldRows::find(const std::string& id) const {
  const auto found = by_id_.find(id);
  return found == by_id_.end() ? nullptr : &found->second->row;
}

void OldRows::erase(const std::string& id) {
  const auto found = by_id_.extract(id);
  if (found.empty()) return;
  bytes_ -= found.mapped()->bytes;
  entries_.erase(found.mapped());
}

void HeldRecords::keep(Message message) {
  ++size_;
  bytes_ += sizeof(Message) + message.bytes();
  std::vector<Message>& messages = held_.at(message.partition).messages;
  messages.push_back(std::move(message));
}

const Message& HeldRecords::oldest() const {
  return std::ranges::min_element(held_, {}, [](const auto& one) { return one.second.order; })
      ->second.messages.front();
}

std::vector<Message> HeldRecords::release() {
  std::vector<Message> all = std::exchange(held_.at(oldest().partition).messages, {});
  for (auto& [partition, held] : held_) std::ranges::move(held.messages, std::back_inserter(all));
  held_.clear();
  size_ = bytes_ = 0;
  return all;
}

void HeldRecords::drop_excess(std::vector<Message>& fetched) {
  if (empty()) return;
  std::erase_if(fetched, [&](const Message& message) {
    if (bytes_ >= kFetchBytes && holds(message.partition)) incomplete_.insert(message.partition);
    return incomplete_.contains(message.partition);
  });
}

bool HeldRecords::must_fetch_again() const {
  return !std::ranges::all_of(incomplete_, [&](int32_t partition) { return holds(partition); });
}

PartitionOffsets HeldRecords::reach(PartitionOffsets reached) {
  reached.merge(std::exchange(reached_, {}));
  for (const auto& [partition, held] : held_) reached_.insert(reached.extract(partition));
  return reached;
}

}  // namespace strom::ingest::topic
