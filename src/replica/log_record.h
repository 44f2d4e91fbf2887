// LogRecord: what a replica's log held when its server last recorded it, and the check of a log against that
// record (INV-13). Pure; any thread. Format: docs/formats/nodes.md. Rationale:
// docs/decisions/0017-log-inventory.md. Fluss has no counterpart.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "model/ids.h"
#include "model/server_life.h"
#include "model/table_bucket.h"

namespace strom::log {
struct SegmentInfo;
}

namespace strom::replica {

//     start        closed_end      durable        committed
//       | closed_bytes |              |               |
struct LogRecord {
  model::Offset committed{0};  // the high watermark
  model::Offset durable{0};    // the fsynced part of it, which survives a power loss
  model::Offset start{0};
  model::Timestamp first_segment_time = model::kNoTimestamp;  // retention keeps the start until this expires
  model::Offset closed_end{0};                                // of the closed segments below `durable`
  int64_t closed_bytes = 0;
  // The stamp that the data directory received at the last startup that found this log.
  model::Incarnation stamp = model::kNoIncarnation;
  bool sealed = false;  // written at a graceful shutdown: no row was acknowledged after `committed`
  bool stale = false;   // the log was found in a data directory with an older stamp
  // The last leader epoch in which the replica led, or followed with a confirmed log; -1: none yet.
  model::LeaderEpoch served_in{-1};
  static constexpr model::LeaderEpoch kUnrecordedEpoch{-2};  // by an earlier release
  // The metadata has lost a change of an ISR, so rows before this offset may have been acknowledged even if
  // a leader lacks them.
  model::Offset doubtful_end{0};

  friend bool operator==(const LogRecord&, const LogRecord&) = default;
};

// The offsets and sizes of a log with these segments.
LogRecord describe_log(std::span<const log::SegmentInfo> segments, model::Offset committed,
                       model::Offset durable);

// What the log lacks, or nothing if it has all that was recorded. Retention may have deleted segments that
// are older than `expired_before` since.
std::optional<std::string> find_shortfall(const LogRecord& record, std::span<const log::SegmentInfo> segments,
                                          model::Timestamp expired_before);

// One metadata node of a server's inventory.
struct InventoryPage {
  std::map<model::TableBucket, LogRecord> records;
  int64_t isr_changes = 0;  // See Inventory::count_isr_change(). Only the last page has it.

  std::string to_json() const;
  static Result<InventoryPage> parse_json(std::string_view json);  // kUnknownServerError
  friend bool operator==(const InventoryPage&, const InventoryPage&) = default;
};

}  // namespace strom::replica
