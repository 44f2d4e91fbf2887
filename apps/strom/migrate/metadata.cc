#include <fmt/ranges.h>

#include "model/node_paths.h"
#include "model/table_options.h"
#include "strom/migrate/checks.h"

namespace strom::app::migrate {

using async::Task;
namespace node_paths = model::node_paths;

namespace {

// Fluss 1.0.0 sets this on every primary-key table; 1 is the layout without tags.
constexpr std::string_view kValueLayoutKey = "table.kv.value-layout-version";
constexpr int32_t kNewestKvFormat = 2;

void check_table_properties(const coordinator::TableState& table, Findings& findings) {
  for (const auto& [key, value] : table.registration.properties) {
    if (key == kValueLayoutKey && value == "1") continue;
    if (key == kValueLayoutKey || key.starts_with("table.kv.ttl")) {
      findings.error(
          "table {} has {}={}, but KV values that Fluss has tagged can't be migrated; copy its rows to a new "
          "table on Strom, and drop it",
          table.path, key, value);
    } else if (model::is_table_property(key) && !model::is_known_table_option(key) &&
               !key.starts_with("table.datalake.")) {
      findings.warning("table {} has the unknown property {}={}, which has no effect", table.path, key,
                       value);
    }
  }
}

void check_table_options(const coordinator::TableState& table, Findings& findings) {
  // Loading the state has parsed them before.
  const model::TableOptions options = model::TableOptions::parse(table.registration.properties).value();
  if (options.kv_format_version > kNewestKvFormat) {
    findings.error(
        "table {} has {}={}, expected at most {}; copy its rows to a table of that version, and drop it",
        table.path, model::kKvFormatVersionKey, *options.kv_format_version, kNewestKvFormat);
  }
  if (options.lake_historical_partition) {
    findings.error("table {} has {}=true, and its historical partition cannot be migrated; set it to false",
                   table.path, model::kLakeHistoricalPartitionKey);
  }
  if (!options.lake_enabled) return;
  if (options.lake_format == model::LakeFormat::kHudi) {
    findings.error("table {} is tiered to Hudi, which is not supported; set {} to false", table.path,
                   model::kLakeEnabledKey);
  } else if (options.lake_format != model::LakeFormat::kPaimon &&
             options.lake_format != model::LakeFormat::kIceberg) {
    findings.warning(
        "table {} is tiered to a lake, whose files were not checked; check the datalake.* options",
        table.path);
  }
}

}  // namespace

std::vector<Bucket> list_buckets(const coordinator::State& state) {
  std::vector<Bucket> buckets;
  for (const auto& [path, table] : state.tables) {
    for (const auto& [id, bucket] : table.buckets)
      buckets.push_back({{path, std::nullopt},
                         {table.id(), std::nullopt, id},
                         &bucket,
                         table.registration.remote_data_dir});
    for (const auto& [name, partition] : table.partitions) {
      const model::PartitionRegistration& registered = partition.registration;
      for (const auto& [id, bucket] : partition.buckets)
        buckets.push_back(
            {{path, name}, {table.id(), registered.partition_id, id}, &bucket, registered.remote_data_dir});
    }
  }
  return buckets;
}

Task<Status> check_stopped(metastore::Metastore& store, Findings& findings) {
  const std::string remedy =
      fmt::format("stop {} gracefully, or wait until the ZooKeeper sessions of killed servers have expired",
                  findings.product);
  const auto tablet_servers =
      STROM_CO_TRY(co_await store.children(std::string(node_paths::kTabletServerIds)));
  const auto coordinators = STROM_CO_TRY(co_await store.children(std::string(node_paths::kCoordinatorIds)));
  const auto active = STROM_CO_TRY(co_await store.get(std::string(node_paths::kActiveCoordinator)));
  const bool has_coordinator = active || !coordinators.empty();
  if (has_coordinator) findings.error("a coordinator is running; {}", remedy);
  if (!tablet_servers.empty())
    findings.error("tablet servers {} are running; {}", fmt::join(tablet_servers, ","), remedy);
  findings.is_stopped = !has_coordinator && tablet_servers.empty();
  co_return Status();
}

Task<Status> check_acls(metastore::Metastore& store, bool authorizer_enabled, Findings& findings) {
  if (authorizer_enabled) co_return Status();
  size_t resources = 0;
  for (const std::string& type : STROM_CO_TRY(co_await store.children(std::string(node_paths::kAcls))))
    resources += STROM_CO_TRY(co_await store.children(fmt::format("{}/{}", node_paths::kAcls, type))).size();
  if (resources > 0) {
    findings.error(
        "{} resources have ACLs, but authorizer.enabled is false; set it, or drop them if every client may "
        "have full access",
        resources);
  }
  co_return Status();
}

void check_rebalance(const coordinator::State& state, Findings& findings) {
  if (!state.is_rebalancing()) return;
  findings.error("rebalance {} has not finished; start {}, and wait for it or cancel it",
                 state.rebalance->task.id, findings.product);
}

void check_features(const coordinator::State& state, const Options& options, Findings& findings) {
  if (!options.unknown_keys().empty())
    findings.warning("unknown configuration keys are ignored: {}", fmt::join(options.unknown_keys(), ", "));
  if (const auto altered = options.altered(state.config.entries); !altered.ok())
    findings.warning("part of the dynamic configuration will be ignored: {}", altered.error().message);
  check_rebalance(state, findings);
  for (const auto& [path, table] : state.tables) {
    check_table_properties(table, findings);
    check_table_options(table, findings);
  }
}

}  // namespace strom::app::migrate
