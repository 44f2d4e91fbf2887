#include "kafka/group/consumer_protocol.h"

#include "kafka/codec.h"

namespace strom::kafka {

namespace {

struct AssignedTopicFields : AssignedTopic {
  void fields(Codec& c) { c(name, partitions); }
};

// Both formats begin with their version and an array.
template <class Element>
std::optional<std::vector<Element>> read_leading_array(ByteView bytes) {
  Codec codec(Slice(nullptr, bytes), 0, false);
  int16_t version = 0;
  std::vector<Element> elements;
  codec(version, elements);
  if (!codec.status().ok() || version < 0) return std::nullopt;
  return elements;
}

}  // namespace

std::optional<TopicNames> subscribed_topics(ByteView subscription) {
  const auto topics = read_leading_array<std::string>(subscription);
  if (!topics) return std::nullopt;
  return TopicNames(topics->begin(), topics->end());
}

std::optional<std::vector<AssignedTopic>> assigned_topics(ByteView assignment) {
  const auto topics = read_leading_array<AssignedTopicFields>(assignment);
  if (!topics) return std::nullopt;
  return std::vector<AssignedTopic>(topics->begin(), topics->end());
}

std::optional<TopicNames> subscribed_topics(const Membership& membership) {
  TopicNames all;
  for (const GroupMember& member : membership.members) {
    if (membership.protocol_type != kConsumerProtocolType || member.protocols.empty()) return std::nullopt;
    auto topics = subscribed_topics(member.protocols.front().metadata);
    if (!topics) return std::nullopt;
    all.merge(*topics);
  }
  return all;
}

}  // namespace strom::kafka
