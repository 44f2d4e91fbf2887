#include "format/arrow/ipc_schema.h"

#include <flatbuffers/flatbuffers.h>

#include "base/endian.h"
#include "format/arrow/flat_message.h"

namespace strom::format::arrow {

using flatbuffers::FlatBufferBuilder;
using flatbuffers::Offset;
using model::DataField;
using model::DataType;
using model::TypeRoot;

namespace {

constexpr const char* kInstantZone = "UTC";

struct FlatType {
  flat::Type type;
  Offset<void> value;
};

// The unit of a precision: seconds, then in steps of three digits.
flat::TimeUnit unit_of(int32_t precision) { return static_cast<flat::TimeUnit>((precision + 2) / 3); }
int32_t precision_of(flat::TimeUnit unit) { return static_cast<int32_t>(unit) * 3; }

FlatType integer(FlatBufferBuilder& builder, int bits) {
  return {flat::Type_Int, flat::CreateInt(builder, bits, true).Union()};
}

FlatType number(FlatBufferBuilder& builder, flat::Precision precision) {
  return {flat::Type_FloatingPoint, flat::CreateFloatingPoint(builder, precision).Union()};
}

FlatType flat_type(FlatBufferBuilder& builder, const DataType& type) {
  switch (type.root) {
    case TypeRoot::kBoolean:
      return {flat::Type_Bool, flat::CreateBool(builder).Union()};
    case TypeRoot::kTinyInt:
      return integer(builder, 8);
    case TypeRoot::kSmallInt:
      return integer(builder, 16);
    case TypeRoot::kInteger:
      return integer(builder, 32);
    case TypeRoot::kBigInt:
      return integer(builder, 64);
    case TypeRoot::kFloat:
      return number(builder, flat::Precision_SINGLE);
    case TypeRoot::kDouble:
      return number(builder, flat::Precision_DOUBLE);
    case TypeRoot::kChar:
    case TypeRoot::kString:
      return {flat::Type_Utf8, flat::CreateUtf8(builder).Union()};
    case TypeRoot::kBytes:
      return {flat::Type_Binary, flat::CreateBinary(builder).Union()};
    case TypeRoot::kBinary:
      return {flat::Type_FixedSizeBinary, flat::CreateFixedSizeBinary(builder, type.length).Union()};
    case TypeRoot::kDecimal:
      return {flat::Type_Decimal, flat::CreateDecimal(builder, type.precision, type.scale).Union()};
    case TypeRoot::kDate:
      return {flat::Type_Date, flat::CreateDate(builder, flat::DateUnit_DAY).Union()};
    case TypeRoot::kTime: {
      const int bits = type.precision <= 3 ? 32 : 64;
      return {flat::Type_Time, flat::CreateTime(builder, unit_of(type.precision), bits).Union()};
    }
    case TypeRoot::kTimestamp:
      return {flat::Type_Timestamp, flat::CreateTimestamp(builder, unit_of(type.precision)).Union()};
    case TypeRoot::kTimestampLtz: {
      const auto zone = builder.CreateString(kInstantZone);
      return {flat::Type_Timestamp, flat::CreateTimestamp(builder, unit_of(type.precision), zone).Union()};
    }
    case TypeRoot::kArray:
      return {flat::Type_List, flat::CreateList(builder).Union()};
    case TypeRoot::kMap:
      return {flat::Type_Map, flat::CreateMap(builder, false).Union()};
    case TypeRoot::kRow:
      return {flat::Type_Struct, flat::CreateStruct(builder).Union()};
  }
  STROM_CHECK(false, "type {}", type);
  return {};
}

// What is inside of a type, with the names that Fluss gives it.
std::vector<DataField> children_of(const DataType& type) {
  if (type.root == TypeRoot::kArray) return {{"element", type.element()}};
  if (type.root == TypeRoot::kMap) {
    DataType entries = DataType::row({{"key", type.key().not_null()}, {"value", type.value()}}).not_null();
    return {{"entries", std::move(entries)}};
  }
  return type.fields;
}

Offset<flat::Field> flat_field(FlatBufferBuilder& builder, const DataField& field) {
  std::vector<Offset<flat::Field>> children;
  for (const DataField& child : children_of(field.type)) children.push_back(flat_field(builder, child));
  const FlatType type = flat_type(builder, field.type);
  const auto name = builder.CreateString(field.name);
  return flat::CreateField(builder, name, field.type.nullable, type.type, type.value, 0,
                           builder.CreateVector(children));
}

Offset<flat::Schema> flat_schema(FlatBufferBuilder& builder, const std::vector<DataField>& columns) {
  std::vector<Offset<flat::Field>> fields;
  for (const DataField& column : columns) fields.push_back(flat_field(builder, column));
  return flat::CreateSchema(builder, flat::Endianness_Little, builder.CreateVector(fields));
}

// Arrow's names of the types that a file may have and a table may not.
std::string_view foreign_type(int type) {
  switch (type) {
    case 1:
      return "null";
    case 11:
      return "interval";
    case 14:
      return "union";
    case 16:
      return "fixed_size_list";
    case 18:
      return "duration";
    case 19:
      return "large_binary; cast it to binary";
    case 20:
      return "large_string; cast it to string";
    case 21:
      return "large_list; cast it to list";
    case 23:
      return "binary_view; cast it to binary";
    case 24:
      return "string_view; cast it to string";
    default:
      return "unknown type";
  }
}

Error refused(const flat::Field& field, std::string_view type) {
  return make_error(ErrorCode::kInvalidTable, "column '{}' of the Arrow data has an unsupported type: {}",
                    field.name() != nullptr ? field.name()->string_view() : "", type);
}

Result<DataType> integer_type(const flat::Field& field) {
  const flat::Int& type = *field.type_as_Int();
  if (!type.is_signed()) return refused(field, "unsigned integer; cast it to a signed one");
  switch (type.bit_width()) {
    case 8:
      return DataType::tiny_int();
    case 16:
      return DataType::small_int();
    case 32:
      return DataType::integer();
    case 64:
      return DataType::big_int();
    default:
      return refused(field, "integer of an unknown width");
  }
}

Result<DataType> type_of(const flat::Field& field);

Result<std::vector<DataField>> fields_of(const flatbuffers::Vector<Offset<flat::Field>>* fields) {
  std::vector<DataField> result;
  if (fields == nullptr) return result;
  for (const flat::Field* field : *fields) {
    DataType type = STROM_TRY(type_of(*field));
    result.push_back({field->name() != nullptr ? field->name()->str() : "", std::move(type)});
  }
  return result;
}

Result<DataType> nested_type(const flat::Field& field) {
  std::vector<DataField> children = STROM_TRY(fields_of(field.children()));
  if (field.type_type() == flat::Type_Struct) return DataType::row(std::move(children));
  if (children.size() != 1)
    return corrupt_message(fmt::format("a list or map of {} children", children.size()));
  DataType& child = children[0].type;
  if (field.type_type() == flat::Type_List) return DataType::array(std::move(child));
  if (child.root != TypeRoot::kRow || child.fields.size() != 2)
    return corrupt_message("a map without entries");
  return DataType::map(child.fields[0].type, child.fields[1].type);
}

// A time or timestamp of a unit that there is.
Result<DataType> with_unit(const flat::Field& field, flat::TimeUnit unit, DataType (*make)(int32_t)) {
  if (unit < flat::TimeUnit_SECOND || unit > flat::TimeUnit_NANOSECOND)
    return refused(field, "time of an unknown unit");
  return make(precision_of(unit));
}

Result<DataType> plain_type(const flat::Field& field) {
  switch (field.type_type()) {
    case flat::Type_Int:
      return integer_type(field);
    case flat::Type_FloatingPoint: {
      const flat::Precision precision = field.type_as_FloatingPoint()->precision();
      if (precision == flat::Precision_HALF) return refused(field, "half float; cast it to float");
      return precision == flat::Precision_SINGLE ? DataType::float32() : DataType::float64();
    }
    case flat::Type_Binary:
      return DataType::bytes();
    case flat::Type_Utf8:
      return DataType::string();
    case flat::Type_Bool:
      return DataType::boolean();
    case flat::Type_Decimal: {
      const flat::Decimal& type = *field.type_as_Decimal();
      if (type.bit_width() != 128) return refused(field, "decimal whose width is not 128 bits");
      return DataType::decimal(type.precision(), type.scale());
    }
    case flat::Type_Date:
      if (field.type_as_Date()->unit() != flat::DateUnit_DAY)
        return refused(field, "date64; cast it to date32");
      return DataType::date();
    case flat::Type_Time:
      return with_unit(field, field.type_as_Time()->unit(), DataType::time);
    case flat::Type_Timestamp: {
      const flat::Timestamp& type = *field.type_as_Timestamp();
      const bool instant = type.timezone() != nullptr && type.timezone()->size() > 0;
      return with_unit(field, type.unit(), instant ? DataType::timestamp_ltz : DataType::timestamp);
    }
    case flat::Type_FixedSizeBinary:
      return DataType::binary(field.type_as_FixedSizeBinary()->byte_width());
    default:
      return refused(field, foreign_type(static_cast<int>(field.type_type())));
  }
}

Result<DataType> type_of(const flat::Field& field) {
  if (field.dictionary() != nullptr) return refused(field, "dictionary; cast it to its values");
  const flat::Type type = field.type_type();
  const bool nested = type == flat::Type_List || type == flat::Type_Struct || type == flat::Type_Map;
  if (!nested && type != flat::Type_NONE && field.type() == nullptr)
    return corrupt_message("a type without a value");
  DataType result = STROM_TRY(nested ? nested_type(field) : plain_type(field));
  STROM_TRY(model::validate(result));
  return result.with_nullable(field.nullable());
}

}  // namespace

void append_schema_message(Buffer& to, const std::vector<DataField>& columns) {
  FlatBufferBuilder builder;
  const auto schema = flat_schema(builder, columns);
  builder.Finish(
      flat::CreateMessage(builder, flat::MetadataVersion_V5, flat::MessageHeader_Schema, schema.Union(), 0));
  append_flat_message(to, {builder.GetBufferPointer(), builder.GetSize()});
}

void append_file_footer(Buffer& to, const std::vector<DataField>& columns,
                        const std::vector<FileBlock>& record_batches) {
  FlatBufferBuilder builder;
  const auto schema = flat_schema(builder, columns);
  std::vector<flat::Block> blocks;
  for (const FileBlock& block : record_batches) {
    blocks.emplace_back(block.offset, block.head_size, block.body_size);
  }
  const auto none = builder.CreateVectorOfStructs(std::vector<flat::Block>());
  const auto batches = builder.CreateVectorOfStructs(blocks);
  builder.Finish(flat::CreateFooter(builder, flat::MetadataVersion_V5, schema, none, batches));
  append(to, {builder.GetBufferPointer(), builder.GetSize()});
  const size_t at = to.size();
  to.resize(at + 4);
  store_le(to.data() + at, static_cast<int32_t>(builder.GetSize()));
}

Result<std::vector<DataField>> read_schema_message(ByteView message) {
  const FlatMessage flat = STROM_TRY(FlatMessage::parse(message, kSchemaLimits));
  const flat::Schema* schema = flat->header_as_Schema();
  if (schema == nullptr) return corrupt_message("expected the schema first");
  if (schema->endianness() != flat::Endianness_Little)
    return corrupt_message("big-endian data is not supported");
  return fields_of(schema->fields());
}

}  // namespace strom::format::arrow
