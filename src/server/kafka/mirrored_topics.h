// What Kafka clients are told when they would write to a mirrored topic. Pure; any thread.
#pragma once

#include "kafka/error.h"
#include "model/mirror.h"
#include "model/table_info.h"

namespace strom::server {

// POLICY_VIOLATION, which no client retries, until the topic is promoted.
inline Status check_topic_not_mirrored(const model::TableInfo& topic) {
  const std::optional<model::MirrorMark> mark = model::mirror_of(topic.properties);
  if (!mark) return {};
  return kafka::error(kafka::Code::kPolicyViolation, "{}", model::mirror_refusal(topic.path, *mark));
}

}  // namespace strom::server
