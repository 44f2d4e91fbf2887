// GET_TABLE_SCHEMA: one of a table's schemas, or its newest.
#include "rpc/proto/table.pb.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/metadata/cached_reads.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

namespace {

std::optional<model::SchemaInfo> cached_schema(const MetadataCache::Table* table,
                                               std::optional<model::SchemaId> id) {
  if (table == nullptr) return std::nullopt;
  const auto found = table->schemas.find(id.value_or(table->info->schema_id));
  if (found == table->schemas.end()) return std::nullopt;
  return model::SchemaInfo{found->first, *found->second};
}

async::Task<Result<proto::GetTableSchemaResponse>> get(Services& services,
                                                       proto::GetTableSchemaRequest request) {
  std::optional<model::SchemaId> id;
  if (request.has_schema_id()) id = model::SchemaId(request.schema_id());
  const model::TablePath path = table_path(request.table_path());
  const auto read = [path, id](Home& home) { return read_schema(home.metastore, path, id); };
  auto schema = co_await read_or_cached(services, read, cached_schema(services.metadata().find(path), id));
  if (!schema.ok()) {
    // Clients know a table that is gone by this code here.
    const bool gone = schema.code() == ErrorCode::kTableNotExist;
    co_return Error{gone ? ErrorCode::kSchemaNotExist : schema.code(), schema.error().message};
  }
  proto::GetTableSchemaResponse response;
  response.set_schema_id(schema->id.value);
  response.set_schema_json(schema->schema.to_json());
  co_return response;
}

}  // namespace

void serve_get_table_schema(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kGetTableSchema>(dispatcher, services, get);
}

}  // namespace strom::server
