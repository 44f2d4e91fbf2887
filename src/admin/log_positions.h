// Positions in a log as users write them, and the offsets to which a reset moves a consumer group.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/admin.h"
#include "client/groups.h"

namespace strom::admin {

// A relative time such as -1h ends with a unit, which distinguishes it from a negative offset.
bool is_relative_time(std::string_view text);
// Returns milliseconds since 1970. A relative time counts back from `now`.
std::optional<int64_t> parse_point_in_time(std::string_view given, model::Timestamp now);
// A negative offset counts back from the end of each bucket. An error mentions `option`.
Result<client::Position> parse_position(std::string_view option, const std::string& text);

struct ResetTarget {
  model::TableId table;
  model::PhysicalTablePath path;
  client::Position to;
  std::vector<int32_t> buckets = {};  // empty for all
};
// Returns the new offsets in one table or partition. kLogOffsetOutOfRange if one is outside its log.
async::Task<Result<client::BucketPositions>> reset_offsets(client::Admin& admin, ResetTarget target,
                                                           async::Deadline deadline);

}  // namespace strom::admin
