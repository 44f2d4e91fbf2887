// SourceState: the position of each ingest source in a log. It is the part of the WriterState that never
// expires. Pure. Format: docs/formats/source-positions.md. Fluss has no counterpart.
#pragma once

#include <map>
#include <optional>

#include "format/log_batch.h"
#include "model/source_position.h"

namespace strom::log {

class SourceState {
 public:
  static constexpr size_t kMaxSources = 100'000;

  // A source's last batch.
  struct Entry {
    model::SourcePosition position;
    model::Offset last_offset;
    model::Timestamp timestamp;
    friend bool operator==(const Entry&, const Entry&) = default;
  };

  const std::map<model::SourceId, Entry>& entries() const { return entries_; }
  bool empty() const { return entries_.empty(); }
  // Returns 0 for a source without an entry.
  model::SourcePosition position(model::SourceId source) const;
  // Batches before this offset are not accounted for, so a source without an entry may have written there.
  model::Offset known_from() const { return known_from_; }

  // Decides whether a leader may append a batch that has a source's writer ID or a position to follow.
  // kOutOfOrderSequence: the stored position is another one. Other errors are permanent.
  Status admit(const format::LogBatchHeader& batch, std::optional<model::SourcePosition> follows) const;
  // Returns kOutOfOrderSequence unless the last batch of this writer's source ends at `end`.
  Status check_end(model::WriterId writer, model::Offset end) const;
  void set(model::SourceId source, const Entry& entry) { entries_[source] = entry; }
  // Forgets all entries, because the log continues at `offset` after batches that are unknown.
  void restart_at(model::Offset offset);

  friend bool operator==(const SourceState&, const SourceState&) = default;

 private:
  std::map<model::SourceId, Entry> entries_;
  model::Offset known_from_{0};
};

}  // namespace strom::log
