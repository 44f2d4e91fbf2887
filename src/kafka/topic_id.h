// A topic's ID: 8 bytes of a hash of the cluster ID, then the table ID. Nothing is stored, and a recreated
// topic has a new ID. Pure; any thread. Format: docs/formats/kafka.md.
#pragma once

#include "kafka/codec.h"
#include "model/table_bucket.h"

namespace strom::kafka {

// Stands for an absent ID on the wire. No topic has it.
inline constexpr Uuid kNoTopicId{};

Uuid topic_id(std::string_view cluster_id, model::TableId table);
// Returns nothing for an ID of another cluster. The table may not exist.
std::optional<model::TableId> table_of_topic_id(std::string_view cluster_id, const Uuid& id);

}  // namespace strom::kafka
