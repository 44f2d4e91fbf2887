// SnapshotSummary: what a listing shows of a lake snapshot, whoever committed it. A value.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "lake/tiering_snapshot.h"

namespace strom::lake {

struct SnapshotSummary {
  int64_t id = 0;
  int64_t time_ms = 0;         // by the committer's clock
  std::string operation = {};  // in the format's own terms, such as "append"; empty if it is not recorded
  // The rows in its data files, which include deleted and replaced ones until a compaction.
  std::optional<int64_t> records = std::nullopt;
  std::optional<TieringSnapshot> tiering = std::nullopt;  // set if a tiering service committed it
  std::string source_position = {};                       // kSourcePositionProperty, or empty

  bool may_change_rows() const {
    return operation != "replace" && operation != "compact" && operation != "analyze";
  }
};

}  // namespace strom::lake
