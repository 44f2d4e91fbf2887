// SetAside: the directory orphaned.logs of one data directory, which keeps the segments and KV stores that
// recovery gives up. Every function blocks, on any thread. Format: docs/formats/local-layout.md.
// Fluss has no counterpart.
#pragma once

#include <string>

#include "async/disk.h"
#include "model/ids.h"

namespace strom::log {

struct SetAside {
  async::Disk& disk;
  std::string data_directory;
  model::Timestamp now;

  // Returns the directory of the day, in UTC. These paths sort by time.
  std::string day() const;
  // Returns an unused path for the files of the log in `log_path`, and creates its parent durably. The path
  // of the KV store beside it is unused too. The server's log and health report `reason`, unless it is empty.
  Result<std::string> reserve(const std::string& log_path, std::string_view reason) const;
  // Moves the KV store beside the log, if there is one, beside the reserved `target`.
  Status move_store(const std::string& log_path, const std::string& target) const;
  // Returns one line on the reported rows that are still kept, or an empty string.
  Result<std::string> describe() const;
};

// Whether the directory exists, and has a segment or an SST file with any content at any depth.
Result<bool> has_rows(async::Disk& disk, const std::string& directory);

// Copies a segment from `position` on to the new file `to`, durably. A failure leaves no part of the copy.
Status copy_segment_tail(async::Disk& disk, const std::string& from, uint64_t position,
                         const std::string& to);
// Moves a segment into `directory`, durably.
Status move_segment(async::Disk& disk, const std::string& from, const std::string& directory);

}  // namespace strom::log
