// What a database pipeline keeps in PipelineCheckpoint::state. Values only; any thread. Format:
// docs/decisions/0071-ingest-worker.md.
#pragma once

#include "client/source_positions.h"
#include "ingest/source.h"

namespace strom::ingest::database {

// The numbers are stored.
enum class Phase : uint8_t { kNew, kEmptying, kCopying, kCopied };

struct TableState {
  SourceName name;
  std::string target;
  int64_t resync = 0;    // the last Pipeline::resync_revision() that was acted on
  bool replace = false;  // a user has agreed that the target loses its rows and columns
  Phase phase = Phase::kNew;
  std::string broken = {};    // why only a resync can continue the table
  std::string columns = {};   // what driver_columns.cc remembers, as UTF-8 text; it outlives a resync
  bool other_reader = false;  // It is broken because another reader has consumed the source's log.

  // The rest is set when the table leaves kNew.
  std::string id = {};
  std::string marker = {};
  // The target has the table's changes before `position`, the last of which had the number `count`.
  LogPosition position = 0;
  model::SourcePosition count{0};
  std::vector<std::string> last_key = {};  // of the copy, and after it of the comparison
  int64_t copied_rows = 0;
  LogPosition consistent_at = 0;  // the end of the source's log when the copy ended
  std::optional<client::TablePositions> buckets = {};
  std::string unverified = {};  // why the rows must be compared with the source

  // Whether the source must keep its log from `position` on.
  bool needs_log() const { return phase != Phase::kNew && broken.empty(); }
  // Whether the stream has passed every change that the copy has read.
  bool is_consistent() const { return phase == Phase::kCopied && position >= consistent_at; }
  // Returns the state from which the target is emptied and copied again.
  TableState restarted() const {
    return {.name = name,
            .target = target,
            .resync = resync,
            .replace = true,
            .columns = columns,
            .count = count};
  }
  friend bool operator==(const TableState&, const TableState&) = default;
};

struct State {
  std::string source;  // Source::state(), or empty without a history
  std::vector<TableState> tables;

  std::string to_json() const;
  // The empty text is the state of a new pipeline. Fails with kInvalidConfig.
  static Result<State> parse_json(std::string_view text);
  friend bool operator==(const State&, const State&) = default;
};

}  // namespace strom::ingest::database
