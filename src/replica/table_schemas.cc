#include "replica/table_schemas.h"

#include "format/batch_converter.h"

namespace strom::replica {

async::Task<Result<std::shared_ptr<const model::Schema>>> TableSchemas::schema(model::SchemaId id) {
  auto found = schemas_.find(id);
  if (found != schemas_.end()) co_return found->second;
  auto schema = STROM_CO_TRY(co_await source_.schema(path_, id));
  schemas_[id] = schema;
  co_return schema;
}

async::Task<Result<std::shared_ptr<kv::Table>>> TableSchemas::state_table(
    std::shared_ptr<const model::TableInfo> table) {
  if (state_table_ != nullptr && state_table_->info() == table) co_return state_table_;
  std::map<model::SchemaId, std::shared_ptr<const model::Schema>> all;
  for (model::SchemaId id(1); id < table->schema_id; id = id.next())
    all[id] = STROM_CO_TRY(co_await schema(id));
  all[table->schema_id] = std::shared_ptr<const model::Schema>(table, &table->schema);
  auto made = STROM_CO_TRY(kv::Table::make(table, std::make_shared<const kv::Schemas>(std::move(all))));
  state_table_ = made;
  co_return made;
}

async::Task<Result<std::shared_ptr<const format::ProjectionPlan>>> TableSchemas::projection(
    model::SchemaId id, std::vector<int32_t> positions) {
  std::pair key(id, std::move(positions));
  auto found = plans_.find(key);
  if (found != plans_.end()) co_return found->second;
  auto batch_schema = STROM_CO_TRY(co_await schema(id));
  auto plan = std::make_shared<const format::ProjectionPlan>(
      STROM_CO_TRY(format::ProjectionPlan::make(*batch_schema, key.second)));
  // Clients use few projections; whoever tries many shall not fill the memory.
  if (plans_.size() >= kMaxPlans) plans_.erase(plans_.begin());
  plans_[std::move(key)] = plan;
  co_return plan;
}

async::Task<Result<std::shared_ptr<const format::BatchConverter>>> TableSchemas::converter(
    model::SchemaId id, ReadSchema target) {
  std::tuple key(id, target.id, std::move(target.positions));
  const auto found = converters_.find(key);
  if (found != converters_.end()) co_return found->second;
  const auto from = STROM_CO_TRY(co_await schema(id));
  const auto to = STROM_CO_TRY(co_await schema(target.id));
  auto made = std::make_shared<const format::BatchConverter>(
      STROM_CO_TRY(format::BatchConverter::make(target.format, *from, *to, std::get<2>(key))));
  if (converters_.size() >= kMaxPlans) converters_.erase(converters_.begin());
  converters_[std::move(key)] = made;
  co_return made;
}

}  // namespace strom::replica
