// Doubts: what one pass over a table must settle, and what it may do to the target. Pure. Usage:
// docs/reference/ingest.md.
#pragma once

#include "ingest/source.h"
#include "model/pipeline_rules.h"

namespace strom::ingest::database {

// Beyond this many new partitions, a pass reads the whole table.
inline constexpr size_t kMaxDoubtedPartitions = 32;
inline constexpr const char* kExcludedRowsReason =
    "an excluded table became a partition, and brought rows that the log lacks. Unless they may be mirrored, "
    "delete them in the source first";

struct Doubts {
  std::string reason = {};    // of the most serious doubt; empty if there is none
  bool truncated = false;     // A truncation may explain keys that the source lacks.
  bool cascaded = false;      // A cascade may explain them.
  bool redefined = false;     // DDL may have changed the values of every row.
  bool resumed = false;       // A user has resumed the table, which allows a repair under --repair manual.
  bool resynced = false;      // A user has consented to any change of the target.
  bool swapped = false;       // Another table has taken the name.
  bool exchanged = false;     // See Doubt::Kind::kExchanged.
  bool only_removed = false;  // None of the doubts explains a key that the target lacks.
  std::vector<uint32_t> partitions = {};  // If there are any, only their rows are in doubt.

  static Doubts of(const Doubt& doubt);
  bool empty() const { return reason.empty(); }
  void add(const Doubts& other);

  bool allow_writes(const model::PipelineRules& rules) const;
  // Whether rows that the target lacks must have come from an excluded table.
  bool forbid_new_rows() const { return exchanged && only_removed && !resynced; }
  bool lift_deletion_limit(const model::PipelineRules& rules) const;
  friend bool operator==(const Doubts&, const Doubts&) = default;
};

// How many of a target's keys the source lacks.
struct KeyCount {
  int64_t keys = 0;
  int64_t absent = 0;

  // Whether so many are absent that the source may be the wrong one.
  bool exceeds_deletion_limit() const;
};

}  // namespace strom::ingest::database
