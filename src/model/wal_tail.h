// WalTail: where the rows of a diskless bucket are that no remote segment has yet. It is part of the bucket's
// leader node. Values, any thread. Format: docs/formats/wal.md. Fluss has no counterpart.
//     remote log          span 1 (closed)     span 2 (open)
//     ...........|--------------------------|----------------->
//          consolidated                 span 2's start
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "model/ids.h"
#include "model/node_paths.h"

namespace strom::model {

// Has a counter per stream: the number of objects that the stream is known to have had.
inline constexpr std::string_view kWalFloorsNode = node_paths::kWalFloors;

// Returns the name for a new write-ahead stream of a server.
std::string wal_stream_name(ServerId server, uint64_t random);
// Returns nothing if `name` is not the name of a stream.
std::optional<ServerId> wal_stream_owner(std::string_view name);

// The batches of one leader epoch. A span ends where the next one starts.
struct WalSpan {
  std::string stream;  // empty: the span has no batches, and only ends the previous one
  LeaderEpoch epoch;
  Offset start;
  friend bool operator==(const WalSpan&, const WalSpan&) = default;
};

struct WalTail {
  Offset consolidated{0};           // earlier offsets are in the remote log, or have expired
  std::vector<WalSpan> spans = {};  // by epoch
  ServerId home = kNoServer;        // where the bucket returns to after a failover
  Offset lost_at{0};                // of a topic: loss_offset(), as of the last span

  LeaderEpoch last_epoch() const { return spans.empty() ? LeaderEpoch(-1) : spans.back().epoch; }
  // Returns the offset at which that loss epoch began, or 0 without one. The next span starts at `end`.
  Offset loss_offset(LeaderEpoch loss_epoch, Offset end) const;
  // Adds a span of a later epoch. Batches of earlier epochs from its start on no longer count.
  void attach(WalSpan span);
  // Records that the remote log has reached `end`.
  void consolidate(Offset end);
  // Whether recovery may need a batch of that epoch before `end`.
  bool needs(LeaderEpoch epoch, Offset end) const;

  std::string to_json() const;
  static Result<WalTail> parse_json(std::string_view json);  // kUnknownServerError
  friend bool operator==(const WalTail&, const WalTail&) = default;
};

}  // namespace strom::model
