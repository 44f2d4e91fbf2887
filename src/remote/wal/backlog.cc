#include "remote/wal/backlog.h"

namespace strom::remote::wal {

namespace {

// Later rounds join the last one, which bounds the memory while a bucket cannot be consolidated.
constexpr size_t kMaxClosedRounds = 4;

}  // namespace

void Backlog::add(std::span<const Entry> entries, uint64_t bytes, async::Instant now) {
  if (open_.ends.empty()) open_.began = now;
  for (const Entry& entry : entries) open_.ends[entry.term] = entry.end;
  open_.bytes += bytes;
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
  if (closed_.size() == kMaxClosedRounds) {
    round.ends.merge(closed_.back().ends);  // This keeps the later end of a term that both have.
    round.bytes += closed_.back().bytes;
    round.began = closed_.back().began;
    closed_.pop_back();
  }
  closed_.push_back(std::move(round));
}

}  // namespace strom::remote::wal
