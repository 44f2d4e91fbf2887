#include "server/kafka/name_claims.h"

#include "base/logging.h"
#include "model/topic.h"
#include "server/kafka/kafka_shard.h"
#include "server/kafka/topic_admin.h"

namespace strom::server {

using async::Task;

namespace {

// A producer's first write waits at most this long for the coordinator.
constexpr async::Duration kClaimTimeout = std::chrono::seconds(2);

}  // namespace

Task<void> NameClaims::claim(std::vector<Topic> topics) {
  const auto deadline = shard_.scope.deadline_after(kClaimTimeout);
  for (const Topic& topic : topics) {
    if (!asked_.insert(topic.table->table_id).second || deadline.passed(shard_.services.loop())) continue;
    kafka::PropertyChanges changes;
    changes.reset.emplace_back(model::kProvisionalTopicKey);
    const Status claimed =
        co_await alter_topic_table(shard_, topic.table->path, std::move(changes), deadline);
    if (claimed.ok()) continue;
    log_warn("kafka", "failed to record the first write to a topic, retrying topic={} error=\"{}\"",
             topic.name, claimed.error().message);
  }
}

std::vector<Topic> NameClaims::written_topics() const {
  std::vector<Topic> written;
  for (const auto& [id, table] : shard_.services.metadata().tables()) {
    if (!table.info->is_topic() || !table.info->custom_properties.contains(model::kProvisionalTopicKey))
      continue;
    for (const auto& [bucket, metadata] : table.buckets) {
      const auto replica = shard_.services.tablet().replicas.find({id, std::nullopt, bucket});
      if (!replica.ok() || (*replica)->log().end_offset() == model::Offset(0)) continue;
      written.push_back({table.info->options.topic.name, table.info});
      break;
    }
  }
  return written;
}

Task<void> NameClaims::sweep() {
  asked_.clear();
  return claim(written_topics());
}

}  // namespace strom::server
