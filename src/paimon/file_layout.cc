#include "paimon/file_layout.h"

#include <algorithm>
#include <limits>

#include <arrow/type.h>

namespace strom::paimon {
namespace {

constexpr int32_t kMaxInt32 = std::numeric_limits<int32_t>::max();

// Elements, map keys and map values have no ID in the schema. Theirs follows from the nearest field that has
// one.
struct Nesting {
  int32_t owner = 0;
  int32_t depth = 0;

  int32_t id(int64_t sign) const {
    return static_cast<int32_t>(kMaxInt32 / 4 + sign * (int64_t{owner} * 1024 + depth));
  }
};

std::shared_ptr<arrow::Field> stored_field(const std::string& name, const model::DataType& type, int32_t id,
                                           Nesting nesting);

std::shared_ptr<arrow::DataType> stored_type(const model::DataType& type, Nesting nesting) {
  using enum model::TypeRoot;
  const Nesting inner{nesting.owner, nesting.depth + 1};
  switch (type.root) {
    case kBinary:
      return arrow::binary();
    case kTime:
      return arrow::time32(arrow::TimeUnit::MILLI);
    case kTimestamp:
      return columnar::arrow_type(model::DataType::timestamp(std::max(type.precision, 3)));
    case kTimestampLtz:
      return columnar::arrow_type(model::DataType::timestamp_ltz(std::max(type.precision, 3)));
    case kArray:
      return arrow::list(stored_field("element", type.element(), inner.id(1), inner));
    case kMap:
      return std::make_shared<arrow::MapType>(stored_field("key", type.key().not_null(), inner.id(-1), inner),
                                              stored_field("value", type.value(), inner.id(1), inner));
    case kRow:
      break;
    default:
      return columnar::arrow_type(type);
  }
  arrow::FieldVector fields;
  for (const model::DataField& field : type.fields)
    fields.push_back(stored_field(field.name, field.type, field.id, {field.id}));
  return arrow::struct_(fields);
}

std::shared_ptr<arrow::Field> stored_field(const std::string& name, const model::DataType& type, int32_t id,
                                           Nesting nesting) {
  return columnar::with_field_id(arrow::field(name, stored_type(type, nesting), type.nullable), id);
}

bool needs_int96(const model::DataType& type) {
  if (type.root == model::TypeRoot::kTimestamp || type.root == model::TypeRoot::kTimestampLtz)
    return type.precision > 6;
  return std::ranges::any_of(type.children, needs_int96) ||
         std::ranges::any_of(type.fields, needs_int96, &model::DataField::type);
}

}  // namespace

FileLayout::FileLayout(TableSchemaPtr table)
    : schema(std::move(table)), keys(schema->sort_keys()), key_type(schema->row_type(keys)) {
  arrow::FieldVector fields;
  std::vector<std::string> names;
  for (const Field& field : schema->fields) {
    if (!field.type) continue;
    fields.push_back(stored_field(field.name, *field.type, field.id, {field.id}));
    names.push_back(field.name);
  }
  value_type = schema->row_type(names);
  int96_timestamps = needs_int96(value_type);
  values = arrow::schema(fields);
  if (schema->has_primary_key()) {
    fields.insert(fields.begin(),
                  {stored_field(kSequenceColumn, model::DataType::big_int().not_null(), kSequenceFieldId, {}),
                   stored_field(kKindColumn, model::DataType::tiny_int().not_null(), kKindFieldId, {})});
  }
  records = arrow::schema(fields);
  for (auto key = keys.rbegin(); key != keys.rend(); ++key) {
    const Field& field = *schema->find(*key);
    fields.insert(fields.begin(), stored_field(kKeyPrefix + *key, *field.type, kKeyIdBase + field.id, {}));
  }
  stored = arrow::schema(fields);
}

}  // namespace strom::paimon
