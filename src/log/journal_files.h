// The journal files of a data directory, at startup and shutdown. All functions block, and require that no
// log is open. Format: docs/formats/journal.md. Upstream has no counterpart.
#pragma once

#include <memory>
#include <string>

#include "async/disk.h"
#include "log/journal_record.h"
#include "log/set_aside.h"

namespace strom::log {

inline constexpr std::string_view kJournalPrefix = ".strom_journal.";
inline constexpr uint64_t kMaxJournalBytes = 4 << 20;

std::string journal_path(const std::string& directory, size_t number);

// Writes the entries of one segment again, without an fsync. Returns false, and stops, at an entry that would
// leave a hole. Unlike the other functions, it may run while the segment is appended to.
Result<bool> rewrite_entries(async::File& segment, std::span<const JournalEntry> entries);

// Writes the appends in the first `count` journals to their segments again, and fsyncs those. Returns false
// if a journal is missing or corrupt, or a segment is too short, so that acknowledged rows may be lost.
// Such a journal is copied to `aside`, which also names the data directory.
Result<bool> replay_journals(const SetAside& aside, size_t count);

// Returns one more than the highest number of a journal in the directory.
Result<size_t> count_journals(async::Disk& disk, const std::string& directory);

// Renames the journals from `first` on that have records to NAME.stale.
Status set_journals_aside(async::Disk& disk, const std::string& directory, size_t first);

// Creates or empties the first `count` journals, durably.
Status clear_journals(async::Disk& disk, const std::string& directory, size_t count);

// Removes the journals from `first` on, which hold nothing that is still needed.
Status remove_journals(async::Disk& disk, const std::string& directory, size_t first);

}  // namespace strom::log
