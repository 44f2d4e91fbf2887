// Reads the subscriptions and assignments that consumers exchange. The coordinator passes them on unchanged,
// and looks into them only for administration. Pure; any thread.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kafka/group/group_values.h"

namespace strom::kafka {

// The protocol type of the groups that use these formats.
inline constexpr std::string_view kConsumerProtocolType = "consumer";

using TopicNames = std::set<std::string>;
struct AssignedTopic {
  std::string name = {};
  std::vector<int32_t> partitions = {};
};

// Each returns nothing for malformed bytes. Later versions of both formats only append fields.
std::optional<TopicNames> subscribed_topics(ByteView subscription);
std::optional<std::vector<AssignedTopic>> assigned_topics(ByteView assignment);
// Returns the topics of all members, or nothing if a member is not a consumer with a readable subscription.
std::optional<TopicNames> subscribed_topics(const Membership& membership);

}  // namespace strom::kafka
