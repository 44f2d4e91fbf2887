#include "model/sequence_groups.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "model/aggregate_function.h"
#include "model/table_options.h"

namespace strom::model {

namespace {

constexpr std::string_view kGroupKeyPrefix = "fields.";
constexpr std::string_view kGroupKeySuffix = ".sequence-group";

using Positions = std::vector<size_t>;

std::string joined_column_names(const Schema& schema, const Positions& positions) {
  std::vector<std::string_view> names;
  for (const size_t position : positions) names.emplace_back(schema.columns()[position].name);
  return fmt::to_string(fmt::join(names, ","));
}

std::string joined_column_ids(const Schema& schema, const Positions& positions) {
  std::vector<int32_t> ids;
  for (const size_t position : positions) ids.push_back(schema.columns()[position].id);
  return fmt::to_string(fmt::join(ids, ","));
}

std::string group_key(const Schema& schema, const SequenceGroup& group) {
  return fmt::format("{}{}{}", kGroupKeyPrefix, joined_column_names(schema, group.sequence), kGroupKeySuffix);
}

std::string_view sequence_part(std::string_view key) {
  return key.substr(kGroupKeyPrefix.size(), key.size() - kGroupKeyPrefix.size() - kGroupKeySuffix.size());
}

// A name that contains a comma works only as the whole list.
Result<Positions> named_columns(const Schema& schema, std::string_view key, std::string_view list) {
  if (const auto only = schema.index_of(list)) return Positions{*only};
  Positions positions;
  for (const std::string_view name : split(list, ',')) {
    const auto position = schema.index_of(name);
    if (!position) {
      return make_error(ErrorCode::kInvalidConfig, "'{}' names the unknown column '{}'", excerpt(key, 200),
                        excerpt(name));
    }
    positions.push_back(*position);
  }
  if (!positions.empty()) return positions;
  return make_error(ErrorCode::kInvalidConfig, "'{}' names no column", excerpt(key, 200));
}

// `missing` counts the IDs that the schema lacks.
std::optional<Positions> recorded_columns(const Schema& schema, std::string_view ids, size_t& missing) {
  Positions positions;
  if (ids.empty()) return positions;
  for (const std::string_view text : split(ids, ',')) {
    const auto id = parse_integer<int32_t>(text, 0);
    if (!id) return std::nullopt;
    const auto column = std::ranges::find(schema.columns(), *id, &Column::id);
    if (column == schema.columns().end()) {
      ++missing;
    } else {
      positions.push_back(static_cast<size_t>(column - schema.columns().begin()));
    }
  }
  return positions;
}

bool is_ordered_type(const DataType& type) {
  return aggregate_of({.name = "", .type = type, .agg_function = AggFunction{"max", {}}}).ok();
}

Status check_sequence_group(const Schema& schema, const SequenceGroup& group, Positions& grouped) {
  const std::string key = excerpt(group_key(schema, group), 200);
  const bool always_written = std::ranges::any_of(
      group.sequence, [&](size_t position) { return !schema.columns()[position].type.nullable; });
  for (const size_t position : group.columns()) {
    const Column& column = schema.columns()[position];
    std::string fault;
    if (contains(schema.primary_key(), column.name)) {
      fault = "is part of the primary key";
    } else if (contains(schema.auto_increment_columns(), column.name)) {
      fault = "is the auto-increment column";
    } else if (strom::contains(grouped, position)) {
      fault = "is already in a sequence group";
    } else if (!column.type.nullable && !always_written) {
      fault = "is NOT NULL, but would be null in a row without this sequence";
    } else if (strom::contains(group.sequence, position) && !is_ordered_type(column.type)) {
      fault = fmt::format("is {}, but a sequence must be a number, string, date or time", column.type);
    }
    if (!fault.empty())
      return make_error(ErrorCode::kInvalidConfig, "invalid '{}': column '{}' {}", key, column.name, fault);
    grouped.push_back(position);
  }
  return {};
}

Status store_sequence_groups(TableDescriptor& table, const std::vector<SequenceGroup>& groups) {
  if (groups.empty()) {
    table.properties.erase(kSequenceGroupsKey);
    return {};
  }
  if (!table.has_primary_key() || table.properties.contains(kMergeEngineKey)) {
    return make_error(ErrorCode::kInvalidConfig, "'{}' needs a primary-key table without '{}'",
                      excerpt(group_key(table.schema, groups.front()), 200), kMergeEngineKey);
  }
  Positions grouped;
  std::vector<std::string> texts;
  for (const SequenceGroup& group : groups) {
    STROM_TRY(check_sequence_group(table.schema, group, grouped));
    texts.push_back(joined_column_ids(table.schema, group.sequence) + ":" +
                    joined_column_ids(table.schema, group.members));
  }
  table.properties.set(kSequenceGroupsKey, fmt::to_string(fmt::join(texts, ";")));
  return {};
}

bool describes_group(const Schema& schema, std::string_view key, const SequenceGroup& group) {
  if (!is_sequence_group_property(key)) return false;
  const auto sequence = named_columns(schema, key, sequence_part(key));
  return sequence.ok() && *sequence == group.sequence;
}

// A group may have two spellings of its key, such as with and without a space after a comma.
void erase_group_properties(TableDescriptor& table, const Schema& schema, const SequenceGroup& group) {
  const Properties before = table.custom_properties;
  for (const auto& [key, value] : before) {
    if (describes_group(schema, key, group)) table.custom_properties.erase(key);
  }
}

}  // namespace

Positions SequenceGroup::columns() const {
  Positions all = sequence;
  all.insert(all.end(), members.begin(), members.end());
  return all;
}

bool is_sequence_group_property(std::string_view key) {
  return key.size() >= kGroupKeyPrefix.size() + kGroupKeySuffix.size() && key.starts_with(kGroupKeyPrefix) &&
         key.ends_with(kGroupKeySuffix);
}

Result<std::vector<SequenceGroup>> sequence_groups(const Properties& properties, const Schema& schema) {
  std::vector<SequenceGroup> groups;
  const std::string* record = properties.find(kSequenceGroupsKey);
  if (record == nullptr) return groups;
  for (const std::string_view text : split(*record, ';')) {
    const size_t colon = text.find(':');
    size_t missing = 0;
    auto sequence = recorded_columns(schema, text.substr(0, colon), missing);
    const bool is_whole = missing == 0;
    auto members = recorded_columns(schema, text.substr(colon + 1), missing);
    if (colon == 0 || colon == std::string_view::npos || !sequence || !members) {
      return make_error(ErrorCode::kInvalidConfig,
                        "invalid '{}': expected column IDs as in 3:1,2;5:4, found '{}'", kSequenceGroupsKey,
                        excerpt(*record));
    }
    if (is_whole) groups.push_back({*std::move(sequence), *std::move(members)});
  }
  return groups;
}

bool is_recorded_sequence_group(const TableDescriptor& table, std::string_view key) {
  const auto groups = sequence_groups(table.properties, table.schema);
  return groups.ok() && std::ranges::any_of(*groups, [&](const SequenceGroup& group) {
           return describes_group(table.schema, key, group);
         });
}

Status record_sequence_groups(TableDescriptor& table, const std::vector<std::string>& keys) {
  if (std::ranges::none_of(keys, is_sequence_group_property)) return {};
  std::vector<SequenceGroup> groups = STROM_TRY(sequence_groups(table.properties, table.schema));
  for (const std::string& key : keys)
    std::erase_if(groups, [&](const auto& group) { return describes_group(table.schema, key, group); });
  for (const std::string& key : keys) {
    const std::string* members = table.custom_properties.find(key);
    if (members == nullptr || !is_sequence_group_property(key)) continue;
    SequenceGroup group{.sequence = STROM_TRY(named_columns(table.schema, key, sequence_part(key)))};
    if (!members->empty()) group.members = STROM_TRY(named_columns(table.schema, key, *members));
    groups.push_back(std::move(group));
  }
  std::ranges::sort(groups, {}, &SequenceGroup::sequence);
  return store_sequence_groups(table, groups);
}

Status adapt_sequence_groups(TableDescriptor& table, const Schema& previous) {
  const auto before = STROM_TRY(sequence_groups(table.properties, previous));
  if (before.empty()) return {};
  for (const SequenceGroup& group : before) {
    for (const size_t position : group.sequence) {
      const Column& column = previous.columns()[position];
      if (std::ranges::count(table.schema.columns(), column.id, &Column::id) > 0) continue;
      return make_error(ErrorCode::kInvalidConfig,
                        "column '{}' is named in the property '{}'; reset that first", column.name,
                        group_key(previous, group));
    }
    erase_group_properties(table, previous, group);
  }
  const auto groups = STROM_TRY(sequence_groups(table.properties, table.schema));
  STROM_CHECK(groups.size() == before.size(), "every group has kept its sequence columns");
  for (const SequenceGroup& group : groups)
    table.custom_properties.set(group_key(table.schema, group),
                                joined_column_names(table.schema, group.members));
  return store_sequence_groups(table, groups);
}

Status check_whole_groups(const std::vector<SequenceGroup>& groups, const Schema& schema,
                          const Positions& targets) {
  for (const SequenceGroup& group : groups) {
    const Positions all = group.columns();
    Positions omitted = all;
    std::erase_if(omitted, [&](size_t position) { return strom::contains(targets, position); });
    if (omitted.empty() || omitted.size() == all.size()) continue;
    return make_error(ErrorCode::kInvalidTargetColumn,
                      "a write must have all columns of the sequence group {} or none, but this one lacks {}",
                      excerpt(joined_column_names(schema, all), 400),
                      excerpt(joined_column_names(schema, omitted), 400));
  }
  return {};
}

}  // namespace strom::model
