// The records of a group commit journal, as pure functions. Any thread. Format: docs/formats/journal.md.
// Upstream has no counterpart.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/bytes.h"

namespace strom::log {

inline constexpr size_t kJournalHeaderBytes = 20;

// Bytes that were written to a segment. The views belong to the caller, or to the parsed journal.
struct JournalEntry {
  std::string_view segment;  // the path of the .log file, relative to the data directory
  uint64_t position = 0;
  ByteView bytes;
};

// Returns one record with the entries of one round.
Buffer encode_journal_record(uint64_t generation, std::span<const JournalEntry> entries);

// Returns the entries of the records at the start of `journal` that are intact and have the first record's
// generation. What follows them is a torn write or left from an earlier generation.
std::vector<JournalEntry> parse_journal(ByteView journal);

// The same, grouped by segment.
std::map<std::string_view, std::vector<JournalEntry>> journal_entries_by_segment(ByteView journal);

// Returns the position of a record that cannot be read although its generation has a later record. A record
// is fsynced before the next one is written, so no crash leaves that.
std::optional<size_t> find_journal_damage(ByteView journal);

}  // namespace strom::log
