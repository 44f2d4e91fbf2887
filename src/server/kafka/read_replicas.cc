#include "server/kafka/read_replicas.h"

#include "server/core/context.h"
#include "server/kafka/kafka_shard.h"

namespace strom::server {

std::shared_ptr<const replica::RackReader> rack_reader_of(const KafkaCall& call, std::string_view rack) {
  if (rack.empty()) return nullptr;
  replica::RackReader reader{call.context.connection->peer, {}};
  bool has_racks = false;
  for (const auto& [id, address] : call.services().metadata().servers()) {
    has_racks = has_racks || address.rack.has_value();
    if (address.rack == rack && call.shard.broker(id, call.listener()) != nullptr)
      reader.servers.push_back(id);
  }
  if (!has_racks) return nullptr;
  return std::make_shared<const replica::RackReader>(std::move(reader));
}

std::optional<kafka::FetchResponse::Leader> known_leader(const KafkaCall& call,
                                                         const model::TableBucket& bucket) {
  const MetadataCache::Table* table = call.services().metadata().find(bucket.table);
  if (table == nullptr) return std::nullopt;
  const auto found = table->buckets.find(bucket.bucket);
  if (found == table->buckets.end()) return std::nullopt;
  const std::optional<model::ServerId> leader = found->second.leader;
  if (!leader || call.shard.broker(*leader, call.listener()) == nullptr) return std::nullopt;
  return kafka::FetchResponse::Leader{leader->value, found->second.leader_epoch.value};
}

std::optional<model::ServerId> other_leading_broker(const KafkaCall& call, const model::TableBucket& bucket) {
  const auto leader = known_leader(call, bucket);
  if (!leader || leader->id == call.services().facts().server.value) return std::nullopt;
  return model::ServerId(leader->id);
}

}  // namespace strom::server
