#include "iceberg/layout_options.h"

#include <algorithm>

#include "base/contains.h"
#include "base/parse_integer.h"

namespace strom::iceberg {
namespace {

std::string property_of_option(std::string_view key) { return fmt::format("fluss.{}", key); }

std::optional<std::string> option_value(const model::Properties& options, std::string_view key) {
  const std::string* value = options.find(key);
  return value != nullptr ? std::optional(*value) : std::nullopt;
}

bool is_time_field(const PartitionField& field) {
  return model::parse_time_transform(field.transform).has_value();
}

// Fluss and earlier releases declare this order for every table.
bool is_offset_order(const Schema& schema, const std::vector<SortField>& order) {
  const Field* offset = schema.find(kOffsetField);
  return offset != nullptr && order == std::vector<SortField>{{.source_id = offset->id}};
}

std::vector<SortField> default_sort_order(const Metadata& metadata) {
  const auto found = metadata.sort_orders.find(metadata.sort_order_id);
  return found != metadata.sort_orders.end() ? found->second : std::vector<SortField>();
}

Result<int32_t> option_source_id(const Schema& schema, std::string_view key, const std::string& column) {
  if (const Field* field = schema.find(column)) return field->id;
  return make_error(ErrorCode::kInvalidTable, "the Iceberg table lacks column '{}'; name another one in '{}'",
                    column, key);
}

// Iceberg requires an equal field of an earlier spec to be used again.
Result<PartitionField> time_field_for(const Metadata& metadata, const Schema& schema,
                                      const model::LakeLayout::Partitioning& by) {
  const int32_t source_id = STROM_TRY(option_source_id(schema, model::kLakePartitionByKey, by.column));
  const std::string transform(model::transform_name(by.transform));
  PartitionField wanted{source_id, metadata.last_partition_id + 1, by.column + "_" + transform, transform};
  std::set<std::string> names;
  for (const auto& [id, spec] : metadata.specs) {
    for (const PartitionField& field : spec) {
      if (field.source_id == source_id && field.transform == transform) {
        wanted = field;
      } else {
        names.insert(field.name);
      }
    }
  }
  while (names.contains(wanted.name) || schema.find(wanted.name) != nullptr) wanted.name += '_';
  return wanted;
}

Status add_version_update(const Metadata& metadata, const model::TableDescriptor& previous,
                          const model::TableDescriptor& table, Updates& updates) {
  const std::optional<std::string> wanted = option_value(table.custom_properties, model::kIcebergVersionKey);
  if (!wanted) return {};
  if (*wanted != "2" && *wanted != "3") {
    return make_error(ErrorCode::kInvalidConfig, "table option {} is '{}'; valid values: 2, 3",
                      model::kIcebergVersionKey, *wanted);
  }
  if (*wanted == "3" && metadata.format_version == 2) updates.format_version = 3;
  if (*wanted == "2" && metadata.format_version == 3 &&
      wanted != option_value(previous.custom_properties, model::kIcebergVersionKey)) {
    return make_error(
        ErrorCode::kInvalidTable,
        "the Iceberg table has format version 3, which cannot be lowered; copy the rows into a new table");
  }
  return {};
}

}  // namespace

std::optional<std::string> applied_option(const Metadata& metadata, std::string_view key) {
  const auto found = metadata.properties.find(property_of_option(key));
  return found != metadata.properties.end() ? std::optional(found->second) : std::nullopt;
}

Status add_layout_updates(const Metadata& metadata, const model::TableDescriptor& previous,
                          const model::TableDescriptor& table, Updates& updates) {
  STROM_TRY(add_version_update(metadata, previous, table, updates));
  const model::LakeLayout wanted = STROM_TRY(model::LakeLayout::parse(table.properties));
  const Schema& schema = updates.schema ? *updates.schema : metadata.schema;
  // `previous` does not show what was altered while the lake was disabled.
  const auto has_changed = [&](std::string_view key) {
    return applied_option(metadata, key) != option_value(table.properties, key);
  };
  if (has_changed(model::kLakePartitionByKey)) {
    std::vector<PartitionField> spec = metadata.spec;
    std::erase_if(spec, is_time_field);
    // After the bucket, the field makes Flink's union read fail instead of misplacing files.
    if (wanted.partition_by)
      spec.push_back(STROM_TRY(time_field_for(metadata, schema, *wanted.partition_by)));
    if (spec != metadata.spec) updates.spec = std::move(spec);
  }
  if (has_changed(model::kLakeSortByKey)) {
    std::vector<SortField> order;
    for (const model::LakeLayout::SortKey& key : wanted.sort_by) {
      const int32_t id = STROM_TRY(option_source_id(schema, model::kLakeSortByKey, key.column));
      order.push_back({.source_id = id, .descending = key.descending, .nulls_last = key.nulls_last});
    }
    if (order != default_sort_order(metadata)) updates.sort_order = std::move(order);
  }
  for (const std::string_view key :
       {model::kLakePartitionByKey, model::kLakePartitionRetentionKey, model::kLakeSortByKey}) {
    if (has_changed(key) && !table.properties.contains(key) &&
        !contains(updates.remove_properties, property_of_option(key)))
      updates.remove_properties.push_back(property_of_option(key));
  }
  return {};
}

RowOrder row_order(const Metadata& metadata, const std::vector<Field>& key) {
  const auto can_follow = [&](const SortField& field) {
    const Field* source = metadata.schema.find(field.source_id);
    return field.transform == "identity" && source != nullptr && source->is_supported() &&
           !source->is_nested();
  };
  std::vector<SortField> declared = default_sort_order(metadata);
  const bool is_chosen =
      !is_offset_order(metadata.schema, declared) || applied_option(metadata, model::kLakeSortByKey);
  if (!declared.empty() && is_chosen && std::ranges::all_of(declared, can_follow))
    return {std::move(declared), metadata.sort_order_id};
  const auto chosen = metadata.properties.find(kRowOrderProperty);
  if (chosen != metadata.properties.end() && !key.empty()) {
    const SortField time{.source_id = parse_integer<int32_t>(chosen->second).value_or(-1)};
    if (can_follow(time)) return {{time}, std::nullopt};
  }
  RowOrder order;
  for (const Field& field : key) order.fields.push_back({.source_id = field.id});
  return order;
}

bool reorders_rows(const Metadata& metadata) {
  return metadata.specs.size() > 1 || std::ranges::any_of(metadata.spec, is_time_field) ||
         std::ranges::any_of(metadata.sort_orders, [&](const auto& order) {
           return !order.second.empty() && !is_offset_order(metadata.schema, order.second);
         });
}

}  // namespace strom::iceberg
