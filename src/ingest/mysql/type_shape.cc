#include "ingest/mysql/type_shape.h"

#include <sstream>

#include "base/strings.h"
#include "codec/compression.h"
#include "ingest/mysql/row_builder.h"
#include "ingest/mysql/sql_tokens.h"

namespace strom::ingest::mysql {
namespace {

// The letters are stored in checkpoints.
enum class TypeFamily : char {
  kExact = 'n',
  kFloat = 'f',
  kDouble = 'd',
  kChar = 'c',
  kText = 't',
  kBinary = 'B',
  kBlob = 'b',
  kEnum = 'e',
  kSet = 's',
  kTime = 'm',
  kDateTime = 'D',
  kTimestamp = 'T',
  kOther = 'o',
};

// In strict mode, a conversion between two types of one shape neither rounds nor pads.
struct TypeShape {
  TypeFamily family = TypeFamily::kOther;
  uint32_t detail = 0;  // the digits after the point, the length of kBinary, or a hash of kOther's name

  friend bool operator==(const TypeShape&, const TypeShape&) = default;
};

constexpr uint32_t kUnrounded = 99;

constexpr std::pair<std::string_view, TypeFamily> kTypeFamilies[] = {
    {"TINYINT|SMALLINT|MEDIUMINT|INT|BIGINT|DECIMAL", TypeFamily::kExact},
    {"FLOAT", TypeFamily::kFloat},
    {"DOUBLE", TypeFamily::kDouble},
    {"VARCHAR|TINYTEXT|TEXT|MEDIUMTEXT|LONGTEXT", TypeFamily::kText},
    {"CHAR", TypeFamily::kChar},
    {"BINARY", TypeFamily::kBinary},
    {"VARBINARY|TINYBLOB|BLOB|MEDIUMBLOB|LONGBLOB", TypeFamily::kBlob},
    {"ENUM", TypeFamily::kEnum},
    {"SET", TypeFamily::kSet},
    {"TIME", TypeFamily::kTime},
    {"DATETIME", TypeFamily::kDateTime},
    {"TIMESTAMP", TypeFamily::kTimestamp},
};

uint32_t text_hash(std::string_view text) { return codec::crc32(as_bytes(text)); }

TypeShape shape_with_arguments(TypeFamily family, SqlCursor arguments) {
  using enum TypeFamily;
  const auto first = arguments.accept("(") ? parse_number<uint32_t>(arguments.next()) : std::nullopt;
  const auto second = arguments.accept(",") ? parse_number<uint32_t>(arguments.next()) : std::nullopt;
  switch (family) {
    case kExact:
      return {family, second.value_or(0)};
    case kFloat:
    case kDouble:
      return {family, second.value_or(kUnrounded)};
    case kBinary:
      return {family, first.value_or(1)};
    case kTime:
    case kDateTime:
    case kTimestamp:
      return {family, first.value_or(0)};
    default:
      return {family};
  }
}

TypeShape shape_of(const CatalogColumn& column) {
  const auto tokens = tokenize(column.declared_type);
  SqlCursor type(tokens);
  for (const auto& [names, family] : kTypeFamilies) {
    if (type.accept(names)) return shape_with_arguments(family, type);
  }
  return {TypeFamily::kOther, text_hash(to_upper(type.next()))};
}

// What a marker stores about one column.
struct MarkedColumn {
  TypeShape shape;        // for ENUM and SET, `detail` is a hash of the labels
  uint64_t capacity = 0;  // must not shrink
};

MarkedColumn mark_column(const CatalogColumn& column) {
  const TypeShape shape = shape_of(column);
  if (shape.family == TypeFamily::kEnum || shape.family == TypeFamily::kSet) {
    const std::string labels = column.declared_type.substr(0, column.declared_type.rfind(')'));
    return {{shape.family, text_hash(labels)}, labels.size()};
  }
  // NOT NULL replaces the nulls of a TIMESTAMP with the current time.
  if (shape.family == TypeFamily::kTimestamp) return {{shape.family}, column.nullable ? 1U : 0U};
  return {shape, column.max_characters};
}

bool keeps_values(const MarkedColumn& before, const CatalogColumn& column) {
  using enum TypeFamily;
  const MarkedColumn now = mark_column(column);
  const TypeFamily family = before.shape.family;
  const bool has_labels = family == kEnum || family == kSet;
  if (now.shape.family == kText && (has_labels || family == kChar)) return true;
  if (has_labels) return text_hash(column.declared_type.substr(0, before.capacity)) == before.shape.detail;
  if ((family == kFloat || family == kDouble) && now.shape == TypeShape{kDouble, kUnrounded}) return true;
  return now.shape == before.shape && now.capacity >= before.capacity;
}

}  // namespace

// A marker has the hash of the AUTO_INCREMENT column's name, and then four fields per column.
std::string shape_marker(const std::vector<CatalogColumn>& columns) {
  using enum model::TypeRoot;
  const auto counter = std::ranges::find_if(columns, &CatalogColumn::auto_increment);
  std::string marker = fmt::format("{:x}", counter == columns.end() ? 0 : text_hash(counter->name));
  for (const CatalogColumn& column : columns) {
    const model::TypeRoot root = target_type(column).root;
    if (root != kString && root != kBytes && root != kFloat && root != kDouble && root != kTimestampLtz)
      continue;
    const auto [shape, capacity] = mark_column(column);
    marker += fmt::format(" {:x} {}{:x} {:x}", text_hash(column.name), static_cast<char>(shape.family),
                          shape.detail, capacity);
  }
  return marker;
}

std::vector<Doubt> verify_shapes(const std::vector<CatalogColumn>& columns,
                                 const std::string& earlier_marker) {
  std::istringstream fields(earlier_marker);
  uint32_t counter = 0;
  fields >> std::hex >> counter;
  std::map<uint32_t, MarkedColumn> earlier;
  uint32_t name = 0;
  char family = 0;
  for (MarkedColumn marked; fields >> name >> family >> marked.shape.detail >> marked.capacity;) {
    marked.shape.family = TypeFamily{family};
    earlier[name] = marked;
  }
  for (const CatalogColumn& column : columns) {
    const auto before = earlier.find(text_hash(column.name));
    if ((column.auto_increment && text_hash(column.name) != counter) ||
        (before != earlier.end() && !keeps_values(before->second, column)))
      return {{.reason = fmt::format("column {} was redefined", column.name)}};
  }
  return {};
}

}  // namespace strom::ingest::mysql
