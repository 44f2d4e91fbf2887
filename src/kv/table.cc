#include "kv/table.h"

#include "kv/merge/sequence_groups.h"

namespace strom::kv {

namespace {

constexpr size_t kMaxMergers = 64;

Result<format::KeyEncoder> key_encoder(const model::TableInfo& table, const model::DataType& row_type) {
  const auto columns = model::physical_primary_key(table.schema, table.partition_keys);
  const auto encoding = STROM_TRY(
      format::primary_key_encoding({.lake = table.options.lake_format,
                                    .kv_format_version = table.options.kv_format_version.value_or(1),
                                    .default_bucket_key = table.bucket_keys == columns}));
  return format::KeyEncoder::make(encoding, row_type, columns);
}

}  // namespace

Table::Table(std::shared_ptr<const model::TableInfo> info, std::shared_ptr<const Schemas> schemas)
    : info_(std::move(info)) {
  rows_ = std::make_shared<const TableRows>(
      TableRows{std::move(schemas), format::row_format(info_->options.kv_format), info_->options});
  const model::Schema& schema = *rows_->schemas->latest().schema;
  for (const std::string& column : schema.primary_key())
    key_columns_.push_back(static_cast<int32_t>(schema.index_of(column).value()));
  if (!schema.auto_increment_columns().empty())
    id_column_ = schema.find(schema.auto_increment_columns().front());
}

Result<std::shared_ptr<Table>> Table::make(std::shared_ptr<const model::TableInfo> info,
                                           std::shared_ptr<const Schemas> schemas) {
  std::shared_ptr<Table> table(new Table(std::move(info), std::move(schemas)));
  table->keys_ = std::make_unique<const format::KeyEncoder>(
      STROM_TRY(key_encoder(*table->info_, table->schemas().latest().row_type)));
  table->written_rows_ = std::make_unique<const WrittenRows>(table->rows_, *table->keys_);
  table->values_ = STROM_TRY(ValueCodec::make(table->rows_));
  table->router_ =
      std::make_unique<const KeyRouter>(*table->info_, table->schemas().latest().row_type, *table->keys_);
  return table;
}

Result<std::vector<int32_t>> Table::newest_positions(model::SchemaId schema,
                                                     std::vector<int32_t> targets) const {
  const format::RowConverter* converter = values_->converter(schema);
  if (converter == nullptr || targets.empty()) return targets;
  const std::vector<model::ColumnSource>& sources = converter->sources();
  const size_t columns = schemas().find(schema)->row_type.fields.size();
  std::vector<bool> targeted(columns);
  for (const int32_t target : targets) {
    if (target < 0 || static_cast<size_t>(target) >= columns) {
      return make_error(ErrorCode::kInvalidTargetColumn,
                        "target column index {} (zero-based) is out of range: schema {} has {} columns",
                        target, schema, columns);
    }
    targeted[static_cast<size_t>(target)] = true;
  }
  std::vector<int32_t> positions;
  for (size_t i = 0; i < sources.size(); ++i) {
    if (sources[i].index && targeted[*sources[i].index]) positions.push_back(static_cast<int32_t>(i));
  }
  if (!positions.empty()) return positions;  // none would mean all
  return make_error(ErrorCode::kInvalidTargetColumn,
                    "the target columns must include the whole primary key, but all of them were dropped");
}

Result<std::shared_ptr<const Merger>> Table::merger(const MergeRequest& request) {
  std::pair key(request.target_columns, request.overwrite);
  auto found = mergers_.find(key);
  if (found != mergers_.end()) return found->second;
  auto groups = STROM_TRY(model::sequence_groups(info_->properties, *schemas().latest().schema));
  std::shared_ptr<const Merger> merger = STROM_TRY(make_merger(rows_, request, std::move(groups)));
  if (mergers_.size() >= kMaxMergers) mergers_.erase(mergers_.begin());
  mergers_.emplace(std::move(key), merger);
  return merger;
}

}  // namespace strom::kv
