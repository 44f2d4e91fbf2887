#include "server/convert/column_changes.h"

#include "rpc/column_position.h"

namespace strom::server {

namespace {

// Flink sends LAST for a modification that names no position, so LAST never moves a column.
template <class Message>
Result<std::optional<model::ColumnPosition>> column_position(const Message& message) {
  const int32_t type = message.column_position_type();
  if (type == rpc::kColumnLast) return std::optional<model::ColumnPosition>();
  if (type == rpc::kColumnFirst) return std::optional(model::ColumnPosition{});
  if (type == rpc::kColumnAfter && message.has_after_column())
    return std::optional(model::ColumnPosition{message.after_column()});
  return make_error(
      ErrorCode::kInvalidAlterTable,
      "column '{}' has position type {}; valid values: 0 (last), 1 (first), 3 with after_column",
      message.column_name(), type);
}

Result<model::AddColumn> added_column(const proto::PbAddColumn& message) {
  model::Column column{message.column_name(),
                       STROM_TRY(model::DataType::parse_json(message.data_type_json()))};
  if (message.has_comment()) column.comment = message.comment();
  if (message.has_agg_function_type()) {
    column.agg_function.emplace();
    column.agg_function->type = message.agg_function_type();
    for (const auto& entry : message.agg_function_params()) {
      column.agg_function->parameters.set(entry.key(), entry.value());
    }
  }
  auto position = STROM_TRY(column_position(message));
  return model::AddColumn{std::move(column), std::move(position)};
}

Result<model::ModifyColumn> modified_column(const proto::PbModifyColumn& message) {
  model::ModifyColumn change{.name = message.column_name()};
  if (message.has_data_type_json())
    change.type = STROM_TRY(model::DataType::parse_json(message.data_type_json()));
  if (message.has_comment()) change.comment = message.comment();
  change.position = STROM_TRY(column_position(message));
  return change;
}

}  // namespace

Result<model::ColumnChanges> column_changes(const proto::AlterTableRequest& request) {
  model::ColumnChanges changes;
  for (const auto& one : request.rename_columns())
    changes.rename.push_back({one.old_column_name(), one.new_column_name()});
  for (const auto& one : request.drop_columns()) changes.drop.push_back(one.column_name());
  for (const auto& one : request.modify_columns()) changes.modify.push_back(STROM_TRY(modified_column(one)));
  for (const auto& one : request.add_columns()) changes.add.push_back(STROM_TRY(added_column(one)));
  return changes;
}

}  // namespace strom::server
