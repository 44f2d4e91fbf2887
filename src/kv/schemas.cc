#include "kv/schemas.h"

#include <algorithm>

#include "base/check.h"
#include "model/schema_mapping.h"

namespace strom::kv {

namespace {

bool is_column_prefix(const model::Schema& older, const model::Schema& newest) {
  const auto same = [](const model::Column& a, const model::Column& b) {
    return a.id == b.id && model::same_value_type(a.type, b.type);
  };
  return std::ranges::mismatch(older.columns(), newest.columns(), same).in1 == older.columns().end();
}

}  // namespace

Schemas::Schemas(std::map<model::SchemaId, std::shared_ptr<const model::Schema>> all) {
  STROM_CHECK(!all.empty(), "a table has a schema");
  for (auto& [id, schema] : all) {
    model::DataType row_type = schema->row_type();
    entries_.emplace(id, Entry{std::move(schema), std::move(row_type)});
  }
  const model::Schema& newest = *latest().schema;
  for (auto& [id, entry] : entries_) {
    entry.is_prefix = is_column_prefix(*entry.schema, newest);
    entry.is_narrow = !entry.is_prefix && model::widens_columns(*entry.schema, newest);
    if (entry.is_narrow) widened_to_ = id.next();
  }
}

const Schemas::Entry* Schemas::find(model::SchemaId id) const {
  auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second;
}

}  // namespace strom::kv
