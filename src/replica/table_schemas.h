// TableSchemas: the schemas of one table that batches refer to, and the projections that clients ask for, so
// that neither is made again for each fetch. Lives on: one shard; shared by the table's replicas there.
#pragma once

#include <map>
#include <memory>
#include <tuple>
#include <vector>

#include "format/projection.h"
#include "kv/table.h"
#include "replica/ports.h"

namespace strom::format {
class BatchConverter;
}  // namespace strom::format

namespace strom::replica {

// What a fetch returns: the columns of a schema at `positions`, or all of them if that is empty.
struct ReadSchema {
  model::SchemaId id;
  model::LogFormat format = model::LogFormat::kArrow;
  std::vector<int32_t> positions = {};
};

class TableSchemas {
 public:
  TableSchemas(TableSource& source, model::TablePath path) : source_(source), path_(std::move(path)) {}
  const model::TablePath& path() const { return path_; }

  async::Task<Result<std::shared_ptr<const model::Schema>>> schema(model::SchemaId id);
  // What the states of a primary-key table's buckets share. `table` is its newest description.
  async::Task<Result<std::shared_ptr<kv::Table>>> state_table(std::shared_ptr<const model::TableInfo> table);
  // The plan that keeps the columns at `positions` of batches written with schema `id`.
  async::Task<Result<std::shared_ptr<const format::ProjectionPlan>>> projection(
      model::SchemaId id, std::vector<int32_t> positions);
  // The converter of batches written with schema `id`.
  async::Task<Result<std::shared_ptr<const format::BatchConverter>>> converter(model::SchemaId id,
                                                                               ReadSchema target);

 private:
  static constexpr size_t kMaxPlans = 64;

  TableSource& source_;
  model::TablePath path_;
  std::map<model::SchemaId, std::shared_ptr<const model::Schema>> schemas_;
  std::map<std::pair<model::SchemaId, std::vector<int32_t>>, std::shared_ptr<const format::ProjectionPlan>>
      plans_;
  std::map<std::tuple<model::SchemaId, model::SchemaId, std::vector<int32_t>>,
           std::shared_ptr<const format::BatchConverter>>
      converters_;
  std::shared_ptr<kv::Table> state_table_;
};

}  // namespace strom::replica
