#include <algorithm>

#include "kv/merge/engines.h"

namespace strom::kv {

using format::FieldBytes;
using format::RowLayout;

MutableBytes MadeRows::allocate(size_t size) {
  if (free_.size() < size) {
    const size_t chunk = std::max(size, size_t{16} << 10);
    chunks_.push_back(std::make_unique_for_overwrite<uint8_t[]>(chunk));
    free_ = {chunks_.back().get(), chunk};
  }
  const MutableBytes room = free_.first(size);
  free_ = free_.subspan(size);
  return room;
}

NewestRows::NewestRows(std::shared_ptr<const TableRows> table) : table_(std::move(table)) {
  const Schemas& schemas = *table_->schemas;
  for (model::SchemaId id{1}; id <= schemas.latest_id(); id = id.next()) {
    if (const Schemas::Entry* entry = schemas.find(id)) {
      layouts_.emplace_back(id, RowLayout(table_->format, entry->row_type));
    }
  }
}

Result<const RowLayout*> NewestRows::layout_of(model::SchemaId schema) const {
  // Nearly all rows have the newest one.
  for (auto entry = layouts_.rbegin(); entry != layouts_.rend(); ++entry) {
    if (entry->first == schema) return &entry->second;
  }
  return make_error(ErrorCode::kSchemaNotExist, "a row has schema ID {}, but the table's latest is {}",
                    schema, layouts_.back().first);
}

Status NewestRows::split(const StoredRow& row, std::vector<FieldBytes>& fields) const {
  fields.resize(arity());
  return (*STROM_TRY(layout_of(row.schema))).split(row.row, fields);
}

Result<FieldBytes> NewestRows::field(const StoredRow& row, size_t column) const {
  const RowLayout& layout = *STROM_TRY(layout_of(row.schema));
  if (column >= layout.arity()) return FieldBytes{};
  return layout.field(row.row, column);
}

Merged NewestRows::join(std::span<const FieldBytes> fields, MadeRows& made) const {
  const auto& [schema, layout] = layouts_.back();
  const MutableBytes row = made.allocate(layout.joined_size(fields));
  layout.join(fields, row);
  return {.kind = Merged::Kind::kRow, .row = {.schema = schema, .row = row}, .fields = fields};
}

}  // namespace strom::kv
