// Position: where in a bucket's log to begin or end, before it is known as an offset. A value. Upstream
// counterpart: client/admin/OffsetSpec.
#pragma once

#include "model/ids.h"

namespace strom::client {

struct Position {
  enum class Kind : uint8_t { kEarliest, kLatest, kTime, kOffset };
  Kind kind = Kind::kEarliest;
  int64_t value = 0;            // kTime: milliseconds since the epoch; kOffset: the offset
  bool by_record_time = false;  // with kTime

  static Position earliest() { return {}; }
  static Position latest() { return {Kind::kLatest}; }
  // The first batch that was committed at this time or later.
  static Position time(model::Timestamp time) { return {Kind::kTime, time.value}; }
  // In a Kafka topic, the first record whose own timestamp is this or later. In other tables, like time().
  static Position record_time(model::Timestamp time) { return {Kind::kTime, time.value, true}; }
  static Position offset(model::Offset offset) { return {Kind::kOffset, offset.value}; }

  friend bool operator==(const Position&, const Position&) = default;
};

}  // namespace strom::client
