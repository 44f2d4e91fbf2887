#include "server/metadata/cached_reads.h"

#include "base/logging.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

using async::Task;

namespace {

Task<Result<MetadataCache::Schemas>> read_schemas_of(Home& home,
                                                     std::shared_ptr<const model::TableInfo> table) {
  if (!home.metastore.connected())
    co_return make_error(ErrorCode::kNetwork, Cause::kMetastore, "the metadata store is unreachable");
  auto schemas = STROM_CO_TRY(co_await read_schemas(home.metastore, table->path));
  // Schemas are stored by table name.
  const auto current = STROM_CO_TRY(co_await read_table(home.metastore, table->path));
  if (current->table_id == table->table_id) co_return schemas;
  co_return make_error(ErrorCode::kTableNotExist, "table {} was dropped and recreated", table->path);
}

}  // namespace

Task<void> load_missing_schemas(const Services& services, const async::TaskScope& scope) {
  const auto tables = services.metadata().tables_missing_schemas();
  for (const auto& table : tables) {
    if (scope.stopping()) co_return;
    const auto schemas = co_await services.home([table](Home& home) { return read_schemas_of(home, table); });
    if (schemas.code() == ErrorCode::kNetwork) co_return;
    if (!schemas.ok()) {
      log_debug("server", "failed to load schemas table={} reason={}", table->path, schemas.error().message);
      continue;
    }
    for (size_t shard = 0; shard < services.tablet_shards(); ++shard) {
      auto add = [id = table->table_id, all = *schemas](TabletShard& tablet) {
        tablet.metadata.add_schemas(id, all);
        return true;
      };
      co_await services.tablet(shard, std::move(add), false);
    }
    log_info("server", "cached older schemas table={} schemas={}", table->path, schemas->size());
  }
}

}  // namespace strom::server
