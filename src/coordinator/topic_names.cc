#include "coordinator/topic_names.h"

#include "model/topic.h"

namespace strom::coordinator {

const TableState* table_behind_topic(const State& state, const model::Properties& topic) {
  const std::string* name = topic.find(model::kKafkaTopicKey);
  const std::optional<TablePath> path = name != nullptr ? model::table_named_like(*name) : std::nullopt;
  const TableState* table = path ? state.find_table(*path) : nullptr;
  return table != nullptr && !table->registration.properties.contains(model::kKafkaTopicKey) ? table
                                                                                             : nullptr;
}

std::string describe_hiding_topic(const State& state, const std::string& database, const TablePath& table) {
  const TableState* topic = state.find_table(TablePath{database, model::topic_table_name(table.to_string())});
  if (topic == nullptr || topic->registration.custom_properties.contains(model::kProvisionalTopicKey))
    return {};
  const TableState* hidden = table_behind_topic(state, topic->registration.properties);
  if (hidden == nullptr || hidden->path != table) return {};
  return fmt::format(
      "Kafka clients cannot read table {0}, because a topic has the same name; if that topic is not needed, "
      "run `strom table drop {1}`",
      table, topic->path);
}

}  // namespace strom::coordinator
