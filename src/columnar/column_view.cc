#include "columnar/column_view.h"

#include <arrow/record_batch.h>
#include <arrow/type.h>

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
  for (Split& split : splits) {
    split.open = [view, stored = split](const SchemaPtr& wanted) { return view->open(stored, wanted); };
  }
  return splits;
}

Result<BatchStream> ColumnView::open(const Split& split, const SchemaPtr& wanted) const {
  arrow::FieldVector stored;
  arrow::FieldVector found;
  arrow::FieldVector nullable;
  for (const auto& field : wanted->fields()) {
    if (const auto found_error = unreadable_.find(field->name()); found_error != unreadable_.end())
      return found_error->second;
    const auto name = names_.find(field->name());
    if (name == names_.end() || !name->second.empty()) {
      stored.push_back(name == names_.end() ? field : field->WithName(name->second));
      found.push_back(field);
    }
    nullable.push_back(field->WithNullable(true));
  }
  BatchStream rows = STROM_TRY(split.open(arrow::schema(stored)));
  return BatchStream([rows = std::move(rows), wanted, renamed = arrow::schema(found),
                      lenient = arrow::schema(nullable)]() mutable -> Result<Batch> {
    Batch batch = STROM_TRY(rows());
    if (batch == nullptr) return batch;
    batch =
        STROM_TRY(conform(arrow::RecordBatch::Make(renamed, batch->num_rows(), batch->columns()), lenient));
    return arrow::RecordBatch::Make(wanted, batch->num_rows(), batch->columns());
  });
}

}  // namespace strom::columnar
