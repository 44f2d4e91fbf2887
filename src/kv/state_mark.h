// StateMark: which part of a changelog a bucket's state holds, and what is true at exactly that point. It
// goes with the state wherever that goes: to the disk, into snapshots. Values, any thread. Upstream
// counterpart: kv/snapshot/{TabletState,KvTabletSnapshotTarget}.
#pragma once

#include <cstdint>
#include <optional>

#include "model/ids.h"

namespace strom::kv {

// Ids of an auto-increment column that are reserved for this bucket and not given to a row yet.
struct IdRange {
  int32_t column_id = 0;
  int64_t next = 0;
  int64_t end = 0;  // exclusive
  friend bool operator==(const IdRange&, const IdRange&) = default;
};

struct StateMark {
  model::Offset applied{0};             // the state has all changes below it and none from it on (INV-6)
  std::optional<int64_t> row_count{0};  // nothing: not known, as with the changelog image WAL or row TTL
  std::optional<IdRange> ids;
  model::SchemaId widened_to{1};  // no row has a narrower column type than this schema
  // No file has a row that was deleted or replaced before this model::TableRegistration::purged.
  model::Timestamp purged = model::kNoTimestamp;
  friend bool operator==(const StateMark&, const StateMark&) = default;
};

}  // namespace strom::kv
