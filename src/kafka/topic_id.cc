#include "kafka/topic_id.h"

#include "base/endian.h"

namespace strom::kafka {

Uuid topic_id(std::string_view cluster_id, model::TableId table) {
  uint64_t hash = 0xcbf29ce484222325;  // FNV-1a
  for (const char c : cluster_id) hash = (hash ^ static_cast<uint8_t>(c)) * 0x100000001b3;
  Uuid id{};
  // The top bits 01 keep the ID apart from Kafka's reserved ones, and its Base64 form from starting with '-'.
  store_be(id.data(), static_cast<int64_t>((hash & (UINT64_MAX >> 2)) | (uint64_t{1} << 62)));
  store_be(id.data() + sizeof(int64_t), int64_t{table.value});
  return id;
}

std::optional<model::TableId> table_of_topic_id(std::string_view cluster_id, const Uuid& id) {
  const model::TableId table(load_be<int64_t>(id.data() + sizeof(int64_t)));
  if (topic_id(cluster_id, table) != id) return std::nullopt;
  return table;
}

}  // namespace strom::kafka
