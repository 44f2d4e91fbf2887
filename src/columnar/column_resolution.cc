#include "columnar/column_resolution.h"

#include <algorithm>
#include <mutex>

#include <arrow/array.h>
#include <arrow/type.h>

#include "base/logging.h"
#include "base/strings.h"

namespace strom::columnar {

namespace {

using ResolvedType = std::shared_ptr<arrow::DataType>;
using Identity = ColumnRules::Identity;

bool is_any_list(const arrow::DataType& type) { return arrow::is_list_like(type.id()); }

const lake::NameMapping* mapped_children(const lake::NameMapping* mapping, std::string_view name) {
  const lake::MappedName* entry = mapping == nullptr ? nullptr : lake::find_mapped_name(*mapping, name);
  return entry == nullptr ? nullptr : &entry->children;
}

// The fields of one struct of the file, or its top-level columns.
struct StoredLevel {
  const arrow::FieldVector& fields;
  const lake::NameMapping* mapping;  // null if there is none
  std::string prefix;                // of the fields' paths
};

class ColumnResolver {
 public:
  explicit ColumnResolver(const ColumnRules& rules) : rules_(rules) {}

  // -1 if it is unknown.
  int32_t id_of(const arrow::Field& field, const lake::NameMapping* mapping) const {
    const int32_t id = rules_.identity == Identity::kMapping ? -1 : field_id(field);
    if (id >= 0 || mapping == nullptr) return id;
    const lake::MappedName* entry = lake::find_mapped_name(*mapping, field.name());
    return entry == nullptr ? -1 : entry->id;
  }

  Result<std::vector<ResolvedColumn>> resolve(const StoredLevel& level,
                                              const arrow::FieldVector& wanted) const {
    std::vector<int32_t> ids;
    for (const auto& field : level.fields) {
      ids.push_back(id_of(*field, level.mapping));
      if (ids.back() < 0 && rules_.rewriting) return unidentified(level, *field);
    }
    std::vector<ResolvedColumn> columns;
    for (const auto& field : wanted) {
      ResolvedColumn column{.stored = STROM_TRY(find(level, ids, *field))};
      if (column.stored) {
        const arrow::Field& stored = *level.fields[*column.stored];
        column.type = STROM_TRY(resolve_type(stored.type(), *field->type(), children_of(level, stored),
                                             level.prefix + field->name()));
      } else {
        STROM_TRY(check_absent(level, ids, *field));
      }
      columns.push_back(std::move(column));
    }
    return columns;
  }

 private:
  static const lake::NameMapping* children_of(const StoredLevel& level, const arrow::Field& stored) {
    return mapped_children(level.mapping, stored.name());
  }

  Error unidentified(const StoredLevel& level, const arrow::Field& stored) const {
    return make_error(ErrorCode::kInvalidTable, "its column '{}{}' {}", level.prefix, stored.name(),
                      rules_.identity == Identity::kMapping
                          ? "is not in the schema that its manifest entry names; rewrite or remove the file"
                          : "has no field ID and no entry in the table's name mapping; add one to the table "
                            "property schema.name-mapping.default");
  }

  Result<std::optional<size_t>> find(const StoredLevel& level, const std::vector<int32_t>& ids,
                                     const arrow::Field& wanted) const {
    const int32_t id = field_id(wanted);
    std::optional<size_t> found;
    for (size_t i = 0; i < ids.size(); ++i) {
      const bool by_name = rules_.identity == Identity::kIdOrName && (id < 0 || ids[i] < 0);
      if (by_name ? level.fields[i]->name() != wanted.name() : id < 0 || ids[i] != id) continue;
      if (found) {
        return make_error(ErrorCode::kInvalidTable, "its columns '{}' and '{}' both stand for column '{}{}'",
                          level.fields[*found]->name(), level.fields[i]->name(), level.prefix, wanted.name());
      }
      found = i;
    }
    return found;
  }

  // A field is null only if no unidentified column is likely to hold its values.
  Status check_absent(const StoredLevel& level, const std::vector<int32_t>& ids,
                      const arrow::Field& wanted) const {
    const int32_t id = field_id(wanted);
    if (id < 0 || rules_.identity == Identity::kIdOrName) return {};
    const auto fallback = rules_.defaults.find(id);
    if (fallback != rules_.defaults.end() && fallback->second == nullptr) {
      return make_error(ErrorCode::kInvalidTable,
                        "it lacks column '{}{}', whose default value is not supported", level.prefix,
                        wanted.name());
    }
    const bool expected =
        level.mapping == nullptr || (rules_.identity == Identity::kMapping &&
                                     std::ranges::count(*level.mapping, id, &lake::MappedName::id) > 0);
    for (size_t i = 0; i < ids.size(); ++i) {
      if (ids[i] >= 0 || !(expected || equal_ignoring_case(level.fields[i]->name(), wanted.name()))) continue;
      return make_error(ErrorCode::kInvalidTable, "column '{}{}' cannot be resolved: {}", level.prefix,
                        wanted.name(), unidentified(level, *level.fields[i]).message);
    }
    return {};
  }

  // A type of another shape is returned as it is, for convert() to refuse.
  Result<ResolvedType> resolve_type(const ResolvedType& stored, const arrow::DataType& wanted,
                                    const lake::NameMapping* mapping, const std::string& path) const {
    if (stored->id() == arrow::Type::STRUCT && wanted.id() == arrow::Type::STRUCT)
      return resolve_struct(*stored, wanted, mapping, path);
    if (!is_any_list(*stored) || !is_any_list(wanted)) return stored;
    const auto& item = stored->field(0);
    const arrow::DataType& wanted_item = *wanted.field(0)->type();
    ResolvedType type;
    if (wanted.id() != arrow::Type::MAP) {
      type = STROM_TRY(resolve_type(item->type(), wanted_item, mapped_children(mapping, "element"), path));
    } else if (item->type()->id() == arrow::Type::STRUCT && item->type()->num_fields() == 2) {
      arrow::FieldVector pair = item->type()->fields();
      for (size_t i = 0; i < pair.size(); ++i) {
        pair[i] = pair[i]->WithType(
            STROM_TRY(resolve_type(pair[i]->type(), *wanted_item.fields()[i]->type(),
                                   mapped_children(mapping, i == 0 ? "key" : "value"), path)));
      }
      type = arrow::struct_(pair);
    } else {
      return stored;
    }
    if (stored->id() == arrow::Type::LARGE_LIST) return arrow::large_list(item->WithType(type));
    if (stored->id() == arrow::Type::FIXED_SIZE_LIST) {
      return arrow::fixed_size_list(item->WithType(type),
                                    static_cast<const arrow::FixedSizeListType&>(*stored).list_size());
    }
    return arrow::list(item->WithType(type));  // which has the layout of a map
  }

  Result<ResolvedType> resolve_struct(const arrow::DataType& stored, const arrow::DataType& wanted,
                                      const lake::NameMapping* mapping, const std::string& path) const {
    const std::vector<ResolvedColumn> columns =
        STROM_TRY(resolve({stored.fields(), mapping, path + "."}, wanted.fields()));
    // The other fields get a name that is longer than any wanted one.
    std::string unwanted = "_";
    for (const auto& field : wanted.fields())
      unwanted.resize(std::max(unwanted.size(), field->name().size() + 1), '_');
    arrow::FieldVector fields;
    for (const auto& field : stored.fields()) fields.push_back(field->WithName(unwanted));
    for (size_t i = 0; i < columns.size(); ++i) {
      if (columns[i].stored)
        fields[*columns[i].stored] = arrow::field(wanted.fields()[i]->name(), columns[i].type);
    }
    return arrow::struct_(fields);
  }

  const ColumnRules& rules_;
};

std::shared_ptr<arrow::ArrayData> retyped_data(const arrow::ArrayData& data, const ResolvedType& type) {
  auto copy = data.Copy();
  copy->type = type;
  for (size_t i = 0; i < std::min(copy->child_data.size(), type->fields().size()); ++i)
    copy->child_data[i] = retyped_data(*copy->child_data[i], type->fields()[i]->type());
  return copy;
}

}  // namespace

Result<std::vector<ResolvedColumn>> resolve_columns(const arrow::FieldVector& stored,
                                                    const arrow::FieldVector& wanted,
                                                    const ColumnRules& rules,
                                                    const std::function<bool(size_t)>& is_null) {
  const ColumnResolver resolver(rules);
  std::vector<ResolvedColumn> columns =
      STROM_TRY(resolver.resolve({stored, rules.mapping.get(), ""}, wanted));
  for (size_t i = 0; rules.rewriting && i < stored.size(); ++i) {
    if (!rules.uncopyable.contains(resolver.id_of(*stored[i], rules.mapping.get()))) continue;
    if (!is_null(i)) {
      return make_error(ErrorCode::kInvalidTable,
                        "its column '{}' has values that Strom cannot write with the column's current type; "
                        "compact the table with another engine",
                        stored[i]->name());
    }
    for (ResolvedColumn& column : columns) {
      if (column.stored == i) column = {};
    }
  }
  return columns;
}

std::shared_ptr<arrow::Array> with_resolved_type(const arrow::Array& array,
                                                 const std::shared_ptr<arrow::DataType>& type) {
  return arrow::MakeArray(arrow::is_nested(type->id()) ? retyped_data(*array.data(), type) : array.data());
}

void warn_not_rewritten(const Error& reason) {
  constexpr size_t kMaxRemembered = 10'000;
  static std::mutex mutex;
  static std::set<size_t> logged;
  const std::scoped_lock lock(mutex);
  if (logged.size() < kMaxRemembered && logged.insert(std::hash<std::string>()(reason.message)).second)
    log_warn("lake", "compaction skips a file reason={}", reason.message);
}

}  // namespace strom::columnar
