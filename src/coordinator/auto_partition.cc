#include "coordinator/auto_partition.h"

#include <algorithm>

#include "base/logging.h"
#include "coordinator/lake/historical.h"
#include "coordinator/plan.h"
#include "model/mirror.h"

namespace strom::coordinator {

namespace {

model::PartitionSpec spec_of(const TableState& table, const std::string& name) {
  auto resolved = model::ResolvedPartition::from_name(table.registration.partition_keys, name);
  return resolved.ok() ? resolved->spec() : model::PartitionSpec();
}

void add_ahead(const TableState& table, const model::AutoPartitionOptions& options,
               const model::TimeZone& zone, Timestamp now, int32_t max_partitions,
               std::vector<Event>& events) {
  if (table.registration.partition_keys.size() != 1) return;
  for (int32_t ahead = 0; ahead < std::min(options.num_precreate, max_partitions); ++ahead) {
    const std::string name = model::auto_partition_value(options, zone, now, ahead);
    if (!table.partitions.contains(name))
      events.push_back(CreatePartition{table.path, spec_of(table, name), true});
  }
}

}  // namespace

std::vector<std::string> expired_partitions(const TableState& table, const model::Properties& properties,
                                            Timestamp now) {
  std::vector<std::string> expired;
  const auto parsed = model::TableOptions::parse(properties);
  if (!table.is_partitioned() || !parsed.ok() || properties.contains(model::kMirrorKey)) return expired;
  const model::AutoPartitionOptions& options = parsed->auto_partition;
  if (!options.enabled || options.num_retention < 0) return expired;
  const auto zone = options.zone();
  if (!zone.ok()) return expired;
  const std::string oldest = model::auto_partition_value(options, *zone, now, -options.num_retention);
  const std::string& key = options.time_key(table.registration.partition_keys);
  for (const auto& [name, partition] : table.partitions) {
    if (name == model::kHistoricalPartition) continue;
    auto resolved = model::ResolvedPartition::from_name(table.registration.partition_keys, name);
    if (!resolved.ok()) continue;
    const std::string* value = resolved->find(key);
    // Text order is time order only among values in the time format.
    if (value != nullptr && model::is_partition_time(options, *value) && *value < oldest)
      expired.push_back(name);
  }
  return expired;
}

std::vector<std::string> newly_expired_partitions(const TableState& table,
                                                  const model::Properties& properties, Timestamp now) {
  std::vector<std::string> more;
  std::ranges::set_difference(expired_partitions(table, properties, now),
                              expired_partitions(table, table.registration.properties, now),
                              std::back_inserter(more));
  return more;
}

std::vector<Event> auto_partition_events(const TableState& table, Timestamp now, int32_t max_partitions) {
  std::vector<Event> events;
  if (!table.is_partitioned() || model::successor_number(table.path.table)) return events;
  const model::TableInfo info = table_info(table);
  // Until its promotion, the target of a mirror has the partitions that its source has had.
  if (!info.is_auto_partitioned() || info.properties.contains(model::kMirrorKey)) return events;
  auto zone = info.options.auto_partition.zone();
  if (!zone.ok()) {
    log_warn("coordinator", "auto-partitioning skipped table={} reason={}", table.path, zone.error().message);
    return events;
  }
  if (auto event = historical_partition_event(table)) events.push_back(*std::move(event));
  for (const std::string& name :
       info.refill.is_rebuilt ? std::vector<std::string>() : expired_partitions(table, info.properties, now))
    events.push_back(DropPartition{table.path, spec_of(table, name), true, PartitionSeal()});
  add_ahead(table, info.options.auto_partition, *zone, now, max_partitions, events);
  return events;
}

std::vector<Event> auto_partition_events(const State& state, Timestamp now, int32_t max_partitions) {
  std::vector<Event> events;
  for (const auto& [path, table] : state.tables) {
    for (Event& event : auto_partition_events(table, now, max_partitions)) events.push_back(std::move(event));
  }
  return events;
}

}  // namespace strom::coordinator
