// ModelTopics: the topics of a simulated Kafka cluster, with the clients through which typed topics and topic
// mirrors read them. No call blocks, and fetches have random sizes.
#pragma once

#include "async/sim.h"
#include "ingest/topic/topic_source.h"
#include "ingest/topic_mirror/topics.h"

namespace strom::sim {

struct ModelTopic {
  int64_t id = 0;  // A recreated topic has another.
  std::vector<std::vector<ingest::topic::Message>> partitions = {};
  bool is_offline = false;  // Its first partition has no leader.
};

struct ModelTopics {
  async::SimWorld& world;
  std::map<std::string, ModelTopic> topics = {};
  bool is_down = false;
  uint64_t interruptions = 0;  // of all connections

  void produce(const std::string& topic, size_t partition, std::string_view key,
               std::optional<std::string> value);
  std::unique_ptr<ingest::topic::TopicSource> open_source(ingest::Worker& worker);
  ingest::topic_mirror::SourceClients mirror_clients();
};

}  // namespace strom::sim
