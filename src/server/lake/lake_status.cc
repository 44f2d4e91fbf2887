// STROM_LAKE_STATUS and STROM_LAKE_SYNC: the state of each table's tiering, and a round on demand.
#include "server/lake/lake_status.h"

#include "coordinator/lake/config.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/lake/catalog_listener.h"
#include "server/lake/on_lake.h"
#include "server/lake/reported_catalog.h"
#include "server/metadata/dynamic_options.h"

namespace strom::server {

using async::Task;
using coordinator::LakeOverview;

namespace {

void write_lake_table(const LakeOverview::Table& table, proto::PbLakeTableStatus& message) {
  const coordinator::TieringSchedule::Table& tiering = table.tiering;
  write(table.path, *message.mutable_table_path());
  message.set_table_id(table.id.value);
  message.set_format(std::string(to_string(table.format)));
  message.set_location(table.location);
  message.set_state(static_cast<int32_t>(tiering.state));
  message.set_freshness_ms(std::chrono::duration_cast<Millis>(tiering.spec.freshness).count());
  if (table.snapshot_id) message.set_snapshot_id(*table.snapshot_id);
  if (table.commit_time) message.set_commit_time(table.commit_time->value);
  if (tiering.round_time) message.set_round_time(tiering.round_time->value);
  for (const auto& [bucket, offset] : table.offsets) {
    auto* entry = message.add_tiered_offsets();
    rpc::set_bucket(*entry, bucket);
    entry->set_log_end_offset(offset.value);
  }
  message.set_worker(tiering.worker.name);
  message.set_error(tiering.error);
  if (tiering.error_time) message.set_error_time(tiering.error_time->value);
  message.set_failures(tiering.failures);
  if (!table.unverified.empty()) message.set_unverified(table.unverified);
  message.set_holds_writes(table.holds_writes);
  message.set_lacks_worker(table.lacks_worker);
  if (!tiering.size) return;
  message.mutable_stats()->set_file_size(tiering.size->bytes);
  message.mutable_stats()->set_record_count(tiering.size->rows);
}

Task<Result<proto::LakeStatusResponse>> read_lake_status(coordinator::Lake& lake,
                                                         std::optional<model::TablePath> path) {
  const LakeOverview status = STROM_CO_TRY(co_await lake.status(std::move(path)));
  proto::LakeStatusResponse response;
  response.set_now(status.now.value);
  response.set_builtin(status.builtin);
  if (status.worker_seen) response.set_worker_seen_time(status.worker_seen->value);
  response.set_worker_error(status.worker_error);
  for (const LakeOverview::Table& table : status.tables) write_lake_table(table, *response.add_tables());
  co_return response;
}

Task<Result<proto::LakeStatusResponse>> read_lake_catalogs(Services& services, std::string listener) {
  const auto config = STROM_CO_TRY(co_await services.home([&facts = services.facts()](Home& home) {
    return Result(coordinator::LakeConfig(home.options->current(), facts.remote_data_dir, facts.standalone));
  }));
  model::Properties properties;
  if (!config.cluster_format().empty()) properties.set(model::kLakeFormatKey, config.cluster_format());
  report_lake_catalog(config, model::LakeFormat::kPaimon, properties);
  report_lake_catalog(config, model::LakeFormat::kIceberg, properties);
  if (const CatalogListener* catalog = services.facts().catalog) {
    const auto& endpoints = services.facts().endpoints;
    const auto own = std::ranges::find(endpoints, listener, &model::Endpoint::listener);
    if (own != endpoints.end()) catalog->report_catalog(own->host, properties);
  }
  proto::LakeStatusResponse response;
  response.set_now(0);
  response.set_builtin(config.builtin());
  for (const auto& [key, value] : properties) {
    auto* entry = response.add_catalog_properties();
    entry->set_key(key);
    entry->set_value(value);
  }
  co_return response;
}

Result<proto::LakeSyncResponse> start_lake_sync(coordinator::Lake& lake, const model::TablePath& path) {
  proto::LakeSyncResponse response;
  response.set_now(STROM_TRY(lake.request_sync(path)).value);
  return response;
}

}  // namespace

proto::LakeStatusResponse known_lake_status(const Home& home) {
  proto::LakeStatusResponse response;
  if (home.lake == nullptr) return response;
  auto status = home.lake->overview(std::nullopt);
  if (!status.ok()) return response;
  response.set_worker_error(status->worker_error);
  for (LakeOverview::Table& table : status->tables) {
    if (table.unverified.empty()) table.unverified = home.lake->registry().read_error(table.id);
    write_lake_table(table, *response.add_tables());
  }
  return response;
}

void serve_lake_status(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kLakeStatus>(
      dispatcher, [&services](const rpc::RequestContext& context, const proto::LakeStatusRequest& request) {
        // The access rule checks the table's name.
        if (request.catalogs() && request.has_table_path())
          return read_lake_catalogs(services, context.connection->listener);
        std::optional<model::TablePath> path;
        if (request.has_table_path()) path = table_path(request.table_path());
        return on_lake(services, [path](coordinator::Lake& lake) { return read_lake_status(lake, path); });
      });
  rpc::serve<rpc::ApiKey::kLakeSync>(
      dispatcher, [&services](const rpc::RequestContext&, const proto::LakeSyncRequest& request) {
        return on_lake(services, [path = table_path(request.table_path())](coordinator::Lake& lake) {
          return async::ready(start_lake_sync(lake, path));
        });
      });
}

}  // namespace strom::server
