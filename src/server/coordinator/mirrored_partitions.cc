#include "server/coordinator/mirrored_partitions.h"

#include <algorithm>

#include "coordinator/ingest/pipelines.h"
#include "coordinator/lake/lake.h"
#include "coordinator/lake/rules.h"
#include "model/mirror.h"
#include "model/mirror_guard.h"
#include "model/mirror_report.h"
#include "server/coordinator/submit.h"

namespace strom::server {

namespace {

bool has_released_partition(const coordinator::Pipelines& pipelines, const model::MirrorMark& mark,
                            const model::TablePath& table, const std::string& partition) {
  const auto found = pipelines.list(mark.pipeline);
  if (!found.ok() || mark.sealed) return false;
  const std::string name = table.to_string();
  return std::ranges::any_of(found->front().report.tables, [&](const model::IngestTableReport& target) {
    return target.table == name && std::ranges::count(target.mirror->released_partitions, partition) > 0;
  });
}

// A purge goes on after its drop, and would take the rows of the partition's next copy from the lake.
Status check_not_being_purged(const Home& home, const coordinator::CreatePartition& create) {
  const coordinator::TableState* table = home.coordinator->state().find_table(create.path);
  if (table == nullptr || home.lake == nullptr) return {};
  const auto partition = model::resolve_partition(create.path, table->registration.partition_keys,
                                                  create.spec, model::PartitionUse::kExisting);
  if (!partition.ok()) return {};
  const bool is_marked =
      table->registration.custom_properties.contains(model::purge_mark_key(partition->name()));
  if (!is_marked && !home.lake->removals().empties(table->id(), partition->name())) return {};
  // The worker's client would repeat a retriable error without showing it in the pipeline's status.
  return make_error(ErrorCode::kUnknownServerError,
                    "partition {} is being purged; if that command has ended, {}run `{} --purge`",
                    partition->qualified_name(),
                    coordinator::is_lake_table(*table) ? "" : "enable the table's lake, and ",
                    model::partition_drop_command(create.path, create.spec));
}

// Fails if the table is a mirror's target that has the partition, and the pipeline has not released it.
Status check_released(const coordinator::Pipelines* pipelines, const coordinator::TableState* table,
                      const std::string& partition) {
  const auto mark = table != nullptr ? model::mirror_of(table->registration.properties) : std::nullopt;
  if (!mark || !table->partitions.contains(partition) ||
      (pipelines != nullptr && has_released_partition(*pipelines, *mark, table->path, partition)))
    return {};
  const auto resolved =
      STROM_TRY(model::ResolvedPartition::from_name(table->registration.partition_keys, partition));
  return in_context(Error{ErrorCode::kInvalidTable, model::mirror_refusal(table->path, *mark)},
                    "cannot drop partition {} until the pipeline has seen the source drop it",
                    resolved.qualified_name());
}

}  // namespace

async::Task<Status> mark_partition_purge(Home& home, model::TablePath path, std::string partition,
                                         bool begins) {
  const auto active = home.coordinator;
  const auto pipelines = home.pipelines;
  if (active == nullptr || pipelines == nullptr) co_return no_coordinator();
  const std::string key = model::purge_mark_key(partition);
  const auto find = [&] { return active->state().find_table(path); };
  if (find() == nullptr) co_return Status();
  Status released;
  if (begins && model::mirror_of(find()->registration.properties)) {
    STROM_CO_TRY(co_await pipelines->until_loaded());
    STROM_CO_TRY(check_released(pipelines.get(), find(), partition));
    coordinator::AlterTable marking{.path = path};
    marking.set.set(key, "true");
    STROM_CO_TRY(co_await active->submit(std::move(marking)));
    // The pipeline may have created the partition meanwhile, and the mark must not outlast a refused purge.
    released = check_released(pipelines.get(), find(), partition);
    if (released.ok()) co_return released;
  } else if (!find()->registration.custom_properties.contains(key)) {
    co_return Status();
  }
  coordinator::AlterTable reset{.path = path, .reset = {key}};
  STROM_CO_TRY(co_await active->submit(std::move(reset)));
  co_return released;
}

async::Task<Result<coordinator::Event>> admit_partition_change(Home& home, coordinator::Event event) {
  const auto* create = std::get_if<coordinator::CreatePartition>(&event);
  auto* drop = std::get_if<coordinator::DropPartition>(&event);
  const auto active = home.coordinator;
  const auto pipelines = home.pipelines;
  if (active != nullptr && create != nullptr && create->mirror != 0) {
    // A coordinator queues requests while it loads the tables.
    STROM_CO_TRY(co_await active->until_leads());
    if (home.coordinator != active) co_return no_coordinator();
    STROM_CO_TRY(check_not_being_purged(home, *create));
  }
  if (active == nullptr ||
      ((create == nullptr || create->mirror != 0) && (drop == nullptr || drop->mirror != 0)))
    co_return event;
  const model::TablePath path = create != nullptr ? create->path : drop->path;
  const coordinator::TableState* table = active->state().find_table(path);
  const auto mark = table != nullptr ? model::mirror_of(table->registration.properties) : std::nullopt;
  if (!mark || !table->is_partitioned()) co_return event;
  if (drop == nullptr) co_return Error{ErrorCode::kInvalidTable, model::mirror_refusal(path, *mark)};
  const model::ResolvedPartition partition = STROM_CO_TRY(model::resolve_partition(
      path, table->registration.partition_keys, drop->spec, model::PartitionUse::kExisting));
  if (pipelines != nullptr) STROM_CO_TRY(co_await pipelines->until_loaded());
  table = active->state().find_table(path);
  if (table == nullptr || !table->partitions.contains(partition.name())) co_return event;
  STROM_CO_TRY(check_released(pipelines.get(), table, partition.name()));
  drop->mirror = mark->writer();
  co_return event;
}

}  // namespace strom::server
