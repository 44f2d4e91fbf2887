#include "columnar/column_view.h"

#include <arrow/record_batch.h>
#include <arrow/type.h>

#include "columnar/keyed_files.h"
#include "columnar/split_files.h"

namespace strom::columnar {

Result<ColumnView> ColumnView::make(const model::TableInfo& table, const lake::LakeColumns& lake) {
  ColumnView view;
  const lake::ColumnMap map =
      STROM_TRY(lake.effective_map(lake::table_identity(table.table_id, table.created), table.schema));
  view.same_columns_ = map.schema_id == table.schema_id || map.schema_id == model::SchemaId();
  for (const auto* keys : {&table.schema.primary_key(), &table.partition_keys, &table.bucket_keys})
    view.keys_.insert(keys->begin(), keys->end());
  for (const model::Column& column : table.schema.columns()) {
    const lake::LakeField* field = lake.field_of(map, column);
    view.names_[column.name] = field != nullptr ? field->name : "";
    if (column.id <= map.highest_column_id && !map.fields.contains(column.id)) {
      view.unreadable_.emplace(
          column.name, make_error(ErrorCode::kInvalidColumnProjection, "column {} was dropped", column.name));
    } else if (const auto difference = lake.column_difference(map, column, false)) {
      view.unreadable_.emplace(column.name,
                               lake::changed_column_error(*difference, fmt::format("{}", table.path)));
    } else if (field == nullptr
                   ? lake::find_field(lake.fields, column.name) == nullptr
                   : !lake::field_difference(lake.fields, lake.expected_field(map, column), nullptr)) {
      continue;
    }
    view.same_columns_ = false;
    view.keys_.erase(column.name);
  }
  return view;
}

std::vector<ColumnRange> ColumnView::usable(std::vector<ColumnRange> ranges) const {
  if (!same_columns_)
    std::erase_if(ranges, [&](const ColumnRange& range) { return !keys_.contains(range.column); });
  return ranges;
}

std::vector<Split> ColumnView::adapt(std::vector<Split> splits) const {
  if (same_columns_) return splits;
  const auto view = std::make_shared<const ColumnView>(*this);
  const auto adapted = [&view](Open stored) -> Open {
    if (!stored) return nullptr;
    return [view, stored = std::move(stored)](const SchemaPtr& wanted) { return view->open(stored, wanted); };
  };
  for (Split& split : splits) {
    split.open = adapted(std::move(split.open));
    if (split.files == nullptr) continue;
    auto files = std::make_shared<SplitFiles>(*split.files);
    const auto is_unchanged = [this](const FieldPtr& column) { return keys_.contains(column->name()); };
    if (files->keyed != nullptr && !std::ranges::all_of(files->keyed->key->fields(), is_unchanged))
      files->keyed = nullptr;
    files->newer_keys = adapted(std::move(files->newer_keys));
    files->newer_rows = adapted(std::move(files->newer_rows));
    files->lake_field = [view, stored = split.files->lake_field](const FieldPtr& column) -> Result<FieldPtr> {
      FieldPtr field = STROM_TRY(view->renamed(column));
      if (field == nullptr) return field;
      return stored(field);
    };
    split.files = std::move(files);
  }
  return splits;
}

Result<FieldPtr> ColumnView::renamed(const FieldPtr& column) const {
  if (const auto error = unreadable_.find(column->name()); error != unreadable_.end()) return error->second;
  const auto name = names_.find(column->name());
  if (name == names_.end()) return column;
  return name->second.empty() ? nullptr : column->WithName(name->second);
}

Result<BatchStream> ColumnView::open(const Open& stored_rows, const SchemaPtr& wanted) const {
  arrow::FieldVector stored;
  arrow::FieldVector found;
  arrow::FieldVector nullable;
  for (const auto& field : wanted->fields()) {
    if (FieldPtr in_lake = STROM_TRY(renamed(field))) {
      stored.push_back(std::move(in_lake));
      found.push_back(field);
    }
    nullable.push_back(field->WithNullable(true));
  }
  BatchStream rows = STROM_TRY(stored_rows(arrow::schema(stored)));
  return BatchStream([rows = std::move(rows), wanted, named = arrow::schema(found),
                      lenient = arrow::schema(nullable)]() mutable -> Result<Batch> {
    Batch batch = STROM_TRY(rows());
    if (batch == nullptr) return batch;
    batch = STROM_TRY(conform(arrow::RecordBatch::Make(named, batch->num_rows(), batch->columns()), lenient));
    return arrow::RecordBatch::Make(wanted, batch->num_rows(), batch->columns());
  });
}

}  // namespace strom::columnar
