// GET_TABLE_INFO: a table's description with every stored property, read from the store: a table is found as
// soon as it is created, before the caches have heard of it.
#include "coordinator/lake/config.h"
#include "rpc/proto/table.pb.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/lake/reported_catalog.h"
#include "server/metadata/cached_reads.h"
#include "server/metadata/dynamic_options.h"
#include "server/metadata/metadata_reader.h"
#include "server/storage/reported_roots.h"

namespace strom::server {

namespace {

// Union readers open the lake catalog from a table's properties.
async::Task<Result<model::TableDescriptor>> with_lake_catalog(Services& services,
                                                              const model::TableInfo& table) {
  model::TableDescriptor descriptor = table.descriptor();
  if (!table.options.lake_enabled || !table.options.lake_format) co_return descriptor;
  const auto config = STROM_CO_TRY(co_await services.home([&facts = services.facts()](Home& home) {
    return Result(coordinator::LakeConfig(home.options->current(), facts.remote_data_dir, facts.standalone));
  }));
  report_lake_catalog(config, *table.options.lake_format, descriptor.properties);
  co_return descriptor;
}

async::Task<Result<std::shared_ptr<const model::TableInfo>>> read_switched_table(Home& home,
                                                                                 model::TablePath path) {
  auto table = co_await read_table(home.metastore, path);
  const bool is_missing =
      table.code() == ErrorCode::kTableNotExist || table.code() == ErrorCode::kSchemaNotExist;
  if (!is_missing || !STROM_CO_TRY(co_await await_switch(home.metastore, home.loop, path))) co_return table;
  co_return co_await read_table(home.metastore, path);
}

async::Task<Result<proto::GetTableInfoResponse>> get(Services& services, proto::GetTableInfoRequest request) {
  const model::TablePath path = table_path(request.table_path());
  std::optional<std::shared_ptr<const model::TableInfo>> cached;
  if (const auto* known = services.metadata().find(path)) cached = known->info;
  const auto read = [path](Home& home) { return read_switched_table(home, path); };
  auto table = STROM_CO_TRY(co_await read_or_cached(services, read, std::move(cached)));
  proto::GetTableInfoResponse response;
  response.set_table_id(table->table_id.value);
  response.set_schema_id(table->schema_id.value);
  response.set_table_json(STROM_CO_TRY(co_await with_lake_catalog(services, *table)).to_json());
  response.set_created_time(table->created.value);
  response.set_modified_time(table->modified.value);
  if (table->is_rescaled()) response.set_bucket_count_epoch(table->bucket_count_epoch);
  if (table->enforces_ttl) response.set_enforces_ttl(true);
  if (table->purged != model::kNoTimestamp) response.set_purged(table->purged.value);
  if (table->refill.is_used()) response.set_refill(table->refill.to_json());
  const ReportedRoots roots = STROM_CO_TRY(co_await reported_roots(services));
  response.set_remote_data_dir(roots.root(table->remote_data_dir));
  co_return response;
}

}  // namespace

void serve_get_table_info(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kGetTableInfo>(dispatcher, services, get);
}

}  // namespace strom::server
