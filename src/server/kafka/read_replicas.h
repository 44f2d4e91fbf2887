// What a Fetch with `client.rack` needs from the metadata cache. Lives on: the connection's shard.
// Rationale: docs/decisions/0076-zone-local-traffic.md.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "kafka/messages/fetch.h"
#include "model/table_bucket.h"
#include "replica/rack_reader.h"
#include "server/kafka/kafka_call.h"

namespace strom::server {

// Returns null if the consumer names no rack, or if no broker has one.
std::shared_ptr<const replica::RackReader> rack_reader_of(const KafkaCall& call, std::string_view rack);

// Returns the leader of a partition if that is another broker, and live.
std::optional<model::ServerId> other_leading_broker(const KafkaCall& call, const model::TableBucket& bucket);

// Returns the leader of a partition and its epoch, if it has a live one.
std::optional<kafka::FetchResponse::Leader> known_leader(const KafkaCall& call,
                                                         const model::TableBucket& bucket);

}  // namespace strom::server
