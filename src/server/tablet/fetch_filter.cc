#include "server/tablet/fetch_filter.h"

#include "base/logging.h"
#include "rpc/codec.h"
#include "rpc/predicate_decoding.h"
#include "server/metadata/cached_reads.h"
#include "server/metadata/metadata_reader.h"

namespace strom::server {

using async::Task;
using rpc::FetchLogRequest;

Task<Result<std::vector<FetchFilters::Filter>>> FetchFilters::of(const FetchLogRequest& request) {
  std::vector<Filter> filters;
  for (const auto& table : request.tables) {
    if (table.filter_predicate && table.filter_schema.value_or(model::SchemaId(-1)) < model::SchemaId(0)) {
      co_return make_error(ErrorCode::kUnknownServerError,
                           "the filter for table {} lacks the required field filter_schema_id", table.table);
    }
    Filter filter;
    if (table.filter_predicate) filter = co_await get(table);
    filters.push_back(std::move(filter));
  }
  co_return filters;
}

Task<FetchFilters::Filter> FetchFilters::get(const FetchLogRequest::Table& table) {
  const auto* known = services_.metadata().find(table.table);
  if (known == nullptr) co_return nullptr;
  const std::shared_ptr<const model::TableInfo> info = known->info;
  if (info->options.log_format != model::LogFormat::kArrow) co_return nullptr;
  Key key(table.table, info->schema_id, *table.filter_schema, to_string(table.filter_predicate->view()));
  auto found = filters_.find(key);
  if (found != filters_.end()) co_return found->second;
  Result<Filter> made = co_await make(info->path, *table.filter_schema, *table.filter_predicate);
  if (!made.ok()) {
    log_warn("server", "filter pushdown skipped table={} reason={}", info->path, made.error().message);
    if (made.code() != ErrorCode::kUnknownServerError) co_return nullptr;  // the next may find the schemas
  }
  // Readers use few filters; whoever tries many shall not fill the memory.
  if (filters_.size() >= kMaxFilters) filters_.erase(filters_.begin());
  co_return filters_[std::move(key)] = made.ok() ? *made : nullptr;
}

Task<Result<FetchFilters::Filter>> FetchFilters::make(model::TablePath path, model::SchemaId schema,
                                                      Slice bytes) {
  auto message = STROM_CO_TRY(rpc::parse_message<proto::PbPredicate>(bytes));
  std::optional<MetadataCache::Schemas> cached;
  const auto* known = services_.metadata().find(path);
  if (known != nullptr && known->has_all_schemas() && known->schemas.contains(schema))
    cached = known->schemas;
  const auto read = [path](Home& home) { return read_schemas(home.metastore, path); };
  auto schemas = STROM_CO_TRY(co_await read_or_cached(services_, read, std::move(cached)));
  auto own = schemas.find(schema);
  if (own == schemas.end()) {
    co_return make_error(ErrorCode::kUnknownServerError, "table {} has no schema {}", path, schema);
  }
  format::Predicate condition = STROM_CO_TRY(rpc::decode_predicate(message, *own->second));
  co_return std::make_shared<const format::BatchFilter>(condition, schema, schemas);
}

}  // namespace strom::server
