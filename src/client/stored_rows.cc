#include "client/stored_rows.h"

#include "client/admin.h"
#include "format/row/row_codec.h"

namespace strom::client {

using async::Deadline;
using async::Task;

Result<std::optional<format::RowValue>> read_row(const RowMappings& mappings, const format::KvValue& value) {
  const RowMapping& mapping = mappings.at(value.schema);
  return mapping.apply(
      STROM_TRY(format::decode_row(format::row_format(mapping.format), mapping.stored, value.row)));
}

StoredRows::StoredRows(Connection& connection, const model::TableInfo& table,
                       std::vector<model::Column> wanted, std::optional<format::Predicate> filter)
    : connection_(connection),
      path_(table.path),
      newest_(table.schema),
      format_(table.options.kv_format == model::KvFormat::kIndexed ? model::LogFormat::kIndexed
                                                                   : model::LogFormat::kCompacted),
      wanted_(std::move(wanted)),
      filter_(std::move(filter)),
      mappings_(std::make_shared<const RowMappings>()) {
  add(table.schema_id, table.schema);
}

void StoredRows::add(model::SchemaId id, const model::Schema& schema) {
  RowMapping mapping = map_rows(schema, wanted_, format_);
  if (filter_) mapping.filter = filter_->for_schema(newest_, schema);
  RowMappings all = *mappings_;  // readers keep the old ones
  all.emplace(id, std::move(mapping));
  mappings_ = std::make_shared<const RowMappings>(std::move(all));
}

Task<Status> StoredRows::learn(model::SchemaId schema, Deadline deadline) {
  const auto found = STROM_CO_TRY(co_await Admin(connection_).schema(path_, schema, deadline));
  STROM_CO_TRY(check_readable(found.schema, wanted_));
  if (!knows(schema)) add(schema, found.schema);
  co_return Status();
}

}  // namespace strom::client
