#include "remote/wal/backlog.h"

#include <algorithm>

namespace strom::remote::wal {

namespace {

// Later rounds join the last one, which bounds the memory while a bucket cannot be consolidated.
constexpr size_t kMaxClosedRounds = 4;
// Reading an object takes about as long as reading this many more bytes.
constexpr uint64_t kObjectCostBytes = 64 << 10;

// A copy has lower offsets than the entries before it.
void raise_end(Backlog::Ends& ends, const Term& term, model::Offset end) {
  model::Offset& known = ends.try_emplace(term, end).first->second;
  known = std::max(known, end);
}

void join_last_rounds(std::deque<Backlog::Round>& rounds) {
  const Backlog::Round later = std::move(rounds.back());
  rounds.pop_back();
  Backlog::Round& round = rounds.back();
  for (const auto& [term, end] : later.ends) raise_end(round.ends, term, end);
  for (const auto& [term, bytes] : later.term_bytes) round.term_bytes[term] += bytes;
  round.bytes += later.bytes;
  round.objects += later.objects;
  round.end = later.end;
  round.copied.clear();
}

}  // namespace

void Backlog::add(std::span<const Entry> entries, uint64_t bytes, async::Instant now) {
  if (open_.ends.empty()) open_.began = now;
  for (const Entry& entry : entries) {
    raise_end(open_.ends, entry.term, entry.end);
    open_.term_bytes[entry.term] += entry.bytes;
  }
  open_.bytes += bytes;
  ++open_.objects;
  ++open_.end;
}

uint64_t Backlog::bytes() const {
  uint64_t total = open_.bytes;
  for (const Round& round : closed_) total += round.bytes;
  return total;
}

void Backlog::close() {
  STROM_CHECK(!open_.ends.empty(), "an empty round of the write-ahead log is closed");
  Round round = std::exchange(open_, {});
  open_.end = round.end;
  closed_.push_back(std::move(round));
  if (closed_.size() > kMaxClosedRounds) join_last_rounds(closed_);
}

void Backlog::release() {
  closed_.pop_front();
  copying_.clear();
}

bool Backlog::has_others(const Ends& terms) const {
  const auto has_other = [&](const Round& round) {
    return std::ranges::any_of(round.ends, [&](const auto& one) { return !terms.contains(one.first); });
  };
  return has_other(open_) || std::ranges::any_of(closed_, has_other);
}

bool Backlog::is_worth_copying(const Ends& terms) const {
  uint64_t own = 0;
  uint64_t total = 0;
  for (const Round& round : closed_) {
    total += round.bytes + round.objects * kObjectCostBytes;
    for (const auto& [term, size] : round.term_bytes) own += terms.contains(term) ? size : 0;
  }
  return 2 * own <= total;
}

void Backlog::begin_copies(Ends from) {
  if (!open_.ends.empty()) close();
  while (closed_.size() > 1) join_last_rounds(closed_);
  copying_ = std::move(from);
}

void Backlog::note_committed(const Entry& entry) {
  const auto copy = copying_.find(entry.term);
  if (copy == copying_.end() || entry.end < closed_.front().ends.at(entry.term)) return;
  closed_.front().copied.insert(copying_.extract(copy));
}

}  // namespace strom::remote::wal
