#include "ingest/mysql/table_map.h"

#include <algorithm>

#include "base/strings.h"
#include "ingest/mysql/packed_values.h"

namespace strom::ingest::mysql {
namespace {

constexpr size_t kMaxLogColumns = 4096;

// The optional fields at the end of a table map. Each lists only the columns that it applies to.
enum class Metadata : uint8_t {
  kSignedness = 1,
  kDefaultCharset = 2,
  kColumnCharsets = 3,
  kNames = 4,
  kSetLabels = 5,
  kEnumLabels = 6,
  kKey = 8,
  kKeyWithPrefixes = 9,
  kDefaultLabelCharset = 10,
  kLabelCharsets = 11,
};

struct FieldLayout {
  FieldType field;
  ColumnKind kind;
  size_t fixed_bytes = 0;  // without fractions of seconds
};

constexpr FieldLayout kFieldLayouts[] = {
    {FieldType::kTiny, ColumnKind::kInteger, 1},
    {FieldType::kShort, ColumnKind::kInteger, 2},
    {FieldType::kInt24, ColumnKind::kInteger, 3},
    {FieldType::kLong, ColumnKind::kInteger, 4},
    {FieldType::kLongLong, ColumnKind::kInteger, 8},
    {FieldType::kYear, ColumnKind::kYear, 1},
    {FieldType::kFloat, ColumnKind::kFloat, 4},
    {FieldType::kDouble, ColumnKind::kDouble, 8},
    {FieldType::kDate, ColumnKind::kDate, 3},
    {FieldType::kTime, ColumnKind::kTime, 3},
    {FieldType::kDateTime, ColumnKind::kDateTime, 5},
    {FieldType::kTimestamp, ColumnKind::kTimestamp, 4},
    {FieldType::kBit, ColumnKind::kBit},
    {FieldType::kDecimal, ColumnKind::kDecimal},
    {FieldType::kString, ColumnKind::kText},
    {FieldType::kVarchar, ColumnKind::kText},
    {FieldType::kBlob, ColumnKind::kText},
    {FieldType::kCompressedVarchar, ColumnKind::kText},
    {FieldType::kCompressedBlob, ColumnKind::kText},
    {FieldType::kVector, ColumnKind::kText},
    {FieldType::kGeometry, ColumnKind::kBytes},
    {FieldType::kJson, ColumnKind::kJson},
};

// CHAR, BINARY, ENUM and SET share a type code. Their parameters are the real type and the length, whose two
// high bits are stored inverted within the type.
bool read_string_parameters(ByteReader& parameters, LogColumn& column) {
  const unsigned first = parameters.byte();
  const size_t length = parameters.byte() | (~first & 0x30) << 4;
  column.field = FieldType{static_cast<uint8_t>(first | 0x30)};
  if (column.field == FieldType::kEnum || column.field == FieldType::kSet) {
    column.kind = column.field == FieldType::kEnum ? ColumnKind::kEnum : ColumnKind::kSet;
    column.fixed_bytes = length;
    return length >= 1 && length <= 8;
  }
  column.padded_bytes = length;
  column.prefix_bytes = length > UINT8_MAX ? 2 : 1;
  return column.field == FieldType::kString;
}

// Returns whether the parameters are valid.
bool read_type_parameters(ByteReader& parameters, LogColumn& column) {
  using enum FieldType;
  switch (column.field) {
    case kFloat:
    case kDouble:
      return parameters.byte() == column.fixed_bytes;
    case kTime:
    case kDateTime:
    case kTimestamp:
      column.scale = parameters.byte();
      column.fixed_bytes += (column.scale + 1) / 2;
      return column.scale <= kMaxSecondDigits;
    case kBit:
      column.size = parameters.byte();
      column.size += 8 * parameters.byte();
      column.fixed_bytes = (column.size + 7) / 8;
      return column.size >= 1 && column.size <= 64;
    case kDecimal:
      column.size = parameters.byte();
      column.scale = parameters.byte();
      column.fixed_bytes = decimal_bytes(column.size, column.scale);
      return column.fixed_bytes > 0;
    case kString:
      return read_string_parameters(parameters, column);
    case kVarchar:
    case kCompressedVarchar:
      column.prefix_bytes = parameters.little_endian(2) > UINT8_MAX ? 2 : 1;
      return true;
    case kBlob:
    case kCompressedBlob:
    case kVector:
    case kGeometry:
    case kJson:
      column.prefix_bytes = parameters.byte();
      return column.prefix_bytes >= 1 && column.prefix_bytes <= 4;
    default:
      column.size = static_cast<int>(column.fixed_bytes);
      return true;
  }
}

class TableMapParser {
 public:
  TableMapParser(const Dialect& dialect, Catalog& catalog) : dialect_(dialect), catalog_(catalog) {}

  Result<TableMap> parse(const SourceName& name, ByteReader reader) && {
    STROM_TRY(read_types(reader));
    reader.take((columns_.size() + 7) / 8);  // These bits say which columns are nullable.
    while (!reader.empty()) {
      const Metadata type{reader.byte()};
      ByteReader field(reader.packed_bytes());
      STROM_TRY(read_metadata(type, field));
      if (field.failed()) reader.fail();
    }
    if (reader.failed()) return corrupt("table map");
    if (columns_.front().name.empty()) {
      return make_error(kTableBroken,
                        "a change was logged without column names; set binlog_row_metadata=FULL");
    }
    for (LogColumn* column : of_kinds({ColumnKind::kText, ColumnKind::kEnum, ColumnKind::kSet})) {
      if (column->charset == nullptr) return corrupt("table map");
      if (column->kind == ColumnKind::kText && column->charset->is_binary())
        column->kind = ColumnKind::kBytes;
    }
    STROM_TRY(resolve_ambiguous_columns(name));

    const bool append_only = catalog_.rules().append_only({name.schema, name.table});
    apply_rules({name.schema, name.table}, append_only);
    SourceTable table{.name = name, .id = quote_table(name)};
    for (const LogColumn& column : columns_) {
      if (column.hidden) continue;
      if (column.in_key) table.key.push_back(table.columns.size());
      table.columns.push_back({.name = column.name, .type = target_type(column)});
    }
    return TableMap{std::move(columns_), std::make_shared<const SourceTable>(std::move(table)), append_only};
  }

 private:
  // Without a primary key, the binlog names the unique key that the server uses as one, if any.
  void apply_rules(model::RuleTable table, bool append_only) {
    const model::PipelineRules& rules = catalog_.rules();
    const std::vector<std::string> named = rules.key(table);
    for (LogColumn& column : columns_) {
      const auto is_named = [&](const std::string& name) { return equal_ignoring_case(name, column.name); };
      if (!named.empty()) column.in_key = std::ranges::any_of(named, is_named);
      if (append_only) column.in_key = false;
      column.excluded = rules.excludes(table, column.name);
    }
  }

  Status read_types(ByteReader& reader) {
    const ByteView types = reader.packed_bytes();
    ByteReader parameters(reader.packed_bytes());
    if (types.empty() || types.size() > kMaxLogColumns) return corrupt("table map");
    for (const uint8_t code : types) {
      LogColumn& column = columns_.emplace_back();
      column.field = FieldType{code};
      const auto* layout = std::ranges::find(kFieldLayouts, column.field, &FieldLayout::field);
      if (layout == std::end(kFieldLayouts)) {
        return make_error(kTableBroken,
                          "column {} has the binlog type {}, which is not supported; ALTER TABLE ... FORCE "
                          "upgrades old types",
                          columns_.size(), code);
      }
      column.kind = layout->kind;
      column.fixed_bytes = layout->fixed_bytes;
      if (!read_type_parameters(parameters, column) || parameters.failed()) return corrupt("table map");
      if (column.kind == ColumnKind::kTime) column.kind = dialect_.time_kind(column.scale);
      // Only MariaDB lists a character set for geometries.
      if (column.field == FieldType::kGeometry && dialect_.mariadb) column.kind = ColumnKind::kText;
    }
    return {};
  }

  std::vector<LogColumn*> of_kinds(std::initializer_list<ColumnKind> kinds) {
    std::vector<LogColumn*> found;
    for (LogColumn& column : columns_) {
      if (std::ranges::count(kinds, column.kind) > 0) found.push_back(&column);
    }
    return found;
  }

  Status read_metadata(Metadata type, ByteReader& field) {
    using enum ColumnKind;
    switch (type) {
      case Metadata::kSignedness: {
        const auto numbers = of_kinds({kInteger, kYear, kFloat, kDouble, kDecimal});
        const ByteView bits = field.take((numbers.size() + 7) / 8);
        for (size_t i = 0; i < numbers.size() && !field.failed(); ++i)
          numbers[i]->is_unsigned = (bits[i / 8] & 0x80 >> i % 8) != 0;
        break;
      }
      case Metadata::kDefaultCharset:
      case Metadata::kColumnCharsets:
        return read_charsets(field, of_kinds({kText}), type == Metadata::kDefaultCharset);
      case Metadata::kDefaultLabelCharset:
      case Metadata::kLabelCharsets:
        return read_charsets(field, of_kinds({kEnum, kSet}), type == Metadata::kDefaultLabelCharset);
      case Metadata::kNames:
        for (LogColumn& column : columns_) column.name = as_text(field.packed_bytes());
        break;
      case Metadata::kSetLabels:
      case Metadata::kEnumLabels:
        for (LogColumn* column : of_kinds({type == Metadata::kSetLabels ? kSet : kEnum})) {
          for (uint64_t left = field.packed(); left > 0 && !field.failed(); --left)
            column->labels.emplace_back(as_text(field.packed_bytes()));
        }
        break;
      case Metadata::kKey:
      case Metadata::kKeyWithPrefixes:
        while (!field.empty()) {
          const uint64_t index = field.packed();
          if (index >= columns_.size()) return corrupt("table map");
          columns_[index].in_key = true;
          if (type == Metadata::kKeyWithPrefixes) field.packed();
        }
    }
    return {};
  }

  // The field has either one collation per column, or a default and then the index and collation of each
  // exception.
  Status read_charsets(ByteReader& field, const std::vector<LogColumn*>& columns, bool has_default) {
    const uint64_t common = has_default ? field.packed() : 0;
    for (LogColumn* column : columns)
      column->charset = STROM_TRY(catalog_.charset(has_default ? common : field.packed()));
    while (!field.empty()) {
      const uint64_t index = field.packed();
      if (!has_default || index >= columns.size()) return corrupt("table map");
      columns[index]->charset = STROM_TRY(catalog_.charset(field.packed()));
    }
    return {};
  }

  // MariaDB logs UUID and INET columns as BINARY, and the hash of a long unique index as an ordinary column.
  // The present catalog can decide, because a table is repaired if such a column has changed since.
  Status resolve_ambiguous_columns(const SourceName& name) {
    if (!dialect_.mariadb) return {};
    std::optional<std::vector<CatalogColumn>> present;
    for (LogColumn& column : columns_) {
      const size_t width = column.kind == ColumnKind::kBytes ? column.padded_bytes : 0;
      const bool like_hash = column.name.starts_with("DB_ROW_HASH_");
      if (!like_hash && width != 4 && width != 16) continue;
      if (!present) present = STROM_TRY(catalog_.columns(name));
      const auto found = std::ranges::find(*present, column.name, &CatalogColumn::name);
      if (found == present->end()) {
        column.hidden = like_hash;
      } else if ((width == 4 && found->kind == ColumnKind::kInet4) ||
                 (width == 16 && (found->kind == ColumnKind::kInet6 || found->kind == ColumnKind::kUuid))) {
        column.kind = found->kind;
      }
    }
    return {};
  }

  Dialect dialect_;
  Catalog& catalog_;
  std::vector<LogColumn> columns_;
};

}  // namespace

Result<TableMap> parse_table_map(const SourceName& name, ByteView definition, const Dialect& dialect,
                                 Catalog& catalog) {
  return TableMapParser(dialect, catalog).parse(name, ByteReader(definition));
}

}  // namespace strom::ingest::mysql
