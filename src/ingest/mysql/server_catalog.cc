#include "ingest/mysql/server_catalog.h"

#include <fmt/ranges.h>

#include "base/contains.h"
#include "ingest/mysql/binlog_files.h"
#include "ingest/mysql/row_builder.h"

namespace strom::ingest::mysql {
namespace {

constexpr int kMaxCatalogReadings = 10;
constexpr std::string_view kSystemDatabases[] = {"mysql", "sys", "information_schema", "performance_schema"};

struct NamedType {
  std::string_view name;
  ColumnKind kind;
  int size = 0;
};

// Any other type is text if it has a character set, and bytes if not.
constexpr NamedType kNamedTypes[] = {
    {"tinyint", ColumnKind::kInteger, 1},
    {"smallint", ColumnKind::kInteger, 2},
    {"mediumint", ColumnKind::kInteger, 3},
    {"int", ColumnKind::kInteger, 4},
    {"bigint", ColumnKind::kInteger, 8},
    {"year", ColumnKind::kYear},
    {"bit", ColumnKind::kBit},
    {"float", ColumnKind::kFloat},
    {"double", ColumnKind::kDouble},
    {"decimal", ColumnKind::kDecimal},
    {"date", ColumnKind::kDate},
    {"time", ColumnKind::kTime},
    {"datetime", ColumnKind::kDateTime},
    {"timestamp", ColumnKind::kTimestamp},
    {"enum", ColumnKind::kEnum},
    {"set", ColumnKind::kSet},
    {"json", ColumnKind::kJson},
    {"uuid", ColumnKind::kUuid},
    {"inet4", ColumnKind::kInet4},
    {"inet6", ColumnKind::kInet6},
};

enum ColumnCell : uint8_t {
  kNameCell = 2,
  kTypeNameCell,
  kDeclaredCell,
  kPrecisionCell,
  kScaleCell,
  kLengthCell,
  kCharsetCell,
  kCollationCell,
  kNullableCell,
  kNoDefaultCell,
  kDefaultCell,
  kExtraCell,
  kKeyCell,
  kColumnCells,
};
constexpr std::string_view kColumnFields =
    "COLUMN_NAME, DATA_TYPE, COLUMN_TYPE, NUMERIC_PRECISION, COALESCE(NUMERIC_SCALE, DATETIME_PRECISION), "
    "CHARACTER_MAXIMUM_LENGTH, COALESCE(CHARACTER_SET_NAME, 'binary'), COLLATION_NAME, IS_NULLABLE, "
    "COLUMN_DEFAULT IS NULL, COLUMN_DEFAULT, EXTRA, COLUMN_KEY";

// The cells are the index, the column, its direction, and whether queries can use the index.
void add_index_part(CatalogTable& table, std::span<const std::string> cells) {
  UniqueIndex& index = table.unique_indexes[cells[0]];
  index.searchable = cells[3] == "1";
  const auto column = std::ranges::find(table.columns, cells[1], &CatalogColumn::name);
  if (column == table.columns.end()) {
    index.has_expression = true;
  } else {
    index.parts.push_back({static_cast<size_t>(column - table.columns.begin()), cells[2] == "D"});
  }
}

std::string index_fields(const Connection& connection) {
  const std::string_view not_ignored = connection.version() >= 10'06'00 ? "IGNORED = 'NO'" : "TRUE";
  return fmt::format("INDEX_NAME, COLUMN_NAME, COLLATION, INDEX_TYPE <> 'HASH' AND {}",
                     connection.is_mariadb() ? not_ignored : "IS_VISIBLE = 'YES'");
}

std::vector<ListedTable> list_tables(const auto& table_rows, const auto& column_rows) {
  std::vector<ListedTable> tables;
  std::map<SourceName, size_t> indexes;
  for (const auto& row : table_rows) {
    const SourceName name{row[0], row[1]};
    if (indexes.emplace(name, tables.size()).second)
      tables.push_back(
          {.name = name, .id = quote_table(name), .is_partitioned = row[5].contains("partitioned")});
  }
  for (const auto& row : column_rows) {
    const auto found = indexes.find({row[0], row[1]});
    if (found == indexes.end()) continue;
    ListedTable& table = tables[found->second];
    if (row[kKeyCell] == "PRI") table.key.push_back(table.columns.size());
    table.columns.push_back({.name = row[kNameCell], .type = {}});
  }
  return tables;
}

}  // namespace

Status ServerCatalog::load() {
  ignores_case_ = STROM_TRY(connection_.query_one("SELECT @@lower_case_table_names", 1))[0] != "0";
  database_ = STROM_TRY(normalize({.schema = settings_.options.url.database})).schema;
  dependencies_.emplace(connection_, *this, scope());
  const auto native =
      STROM_TRY(connection_.query("SHOW GLOBAL VARIABLES LIKE 'innodb_native_foreign_keys'", 2));
  logs_cascades_ = !native.empty() && native[0][1] == "OFF";
  // Since MariaDB 10.10, a collation can have an ID for each of several character sets.
  const bool shared_collations = connection_.is_mariadb() && connection_.version() >= 10'10'00;
  const auto rows = STROM_TRY(connection_.query(
      fmt::format("SELECT ID, CHARACTER_SET_NAME, MAXLEN FROM information_schema.{} JOIN "
                  "information_schema.CHARACTER_SETS USING (CHARACTER_SET_NAME)",
                  shared_collations ? "COLLATION_CHARACTER_SET_APPLICABILITY" : "COLLATIONS"),
      3));
  for (const auto& row : rows) {
    const auto load_page = [this, name = row[1]](std::string_view prefix) { return read_page(name, prefix); };
    const auto entry =
        charsets_.try_emplace(row[1], row[1], parse_number<size_t>(row[2]).value_or(1), load_page).first;
    collations_[parse_number<uint64_t>(row[0]).value_or(0)] = &entry->second;
  }
  return {};
}

Result<Charset::Page> ServerCatalog::read_page(const std::string& charset, std::string_view prefix) {
  Charset::Page page;
  const auto sequence = [&](size_t last) { return std::string(prefix) + static_cast<char>(last); };
  std::vector<std::string> expressions;
  for (size_t last = 0; last < page.size(); ++last) {
    const std::string unicode = fmt::format("CONVERT(CONVERT({} USING {}) USING utf8mb4)",
                                            string_literal(sequence(last), "binary"), charset);
    expressions.push_back(fmt::format("{0}, CONVERT({0} USING {1})", unicode, charset));
  }
  const auto cells = STROM_TRY(
      connection_.query_one(fmt::format("SELECT {}", fmt::join(expressions, ", ")), 2 * page.size()));
  for (size_t last = 0; last < page.size(); ++last) {
    // The server returns NULL or a replacement character for what it cannot convert.
    const std::string& utf8 = cells[2 * last];
    const bool reversible = cells[2 * last + 1] == sequence(last);
    if (reversible || (!utf8.contains('?') && utf8 != "\uFFFD")) page[last] = {utf8, reversible};
  }
  return page;
}

Result<CatalogColumn> ServerCatalog::parse_column(std::span<const std::string> cells) {
  const auto charset = charsets_.find(cells[kCharsetCell]);
  if (charset == charsets_.end())
    return make_error(ErrorCode::kInvalidConfig, "the source does not list its character set {}",
                      cells[kCharsetCell]);
  CatalogColumn column;
  column.name = cells[kNameCell];
  column.charset = &charset->second;
  column.kind = column.charset->is_binary() ? ColumnKind::kBytes : ColumnKind::kText;
  column.size = parse_number<int>(cells[kPrecisionCell]).value_or(0);
  column.scale = parse_number<uint8_t>(cells[kScaleCell]).value_or(0);
  const auto* named = std::ranges::find(kNamedTypes, cells[kTypeNameCell], &NamedType::name);
  if (named != std::end(kNamedTypes)) {
    column.kind = named->kind == ColumnKind::kTime ? settings_.dialect.time_kind(column.scale) : named->kind;
    if (named->size > 0) column.size = named->size;
  }
  column.declared_type = cells[kDeclaredCell];
  column.is_unsigned = column.declared_type.contains(" unsigned");
  column.collation = cells[kCollationCell];
  column.max_characters = parse_number<uint64_t>(cells[kLengthCell]).value_or(0);
  column.nullable = cells[kNullableCell] == "YES";
  // MariaDB shows a default as SQL, and MySQL as a value.
  const bool defaults_to_null =
      cells[kNoDefaultCell] == "1" || (settings_.dialect.mariadb && cells[kDefaultCell] == "NULL");
  column.has_default = !column.nullable || !defaults_to_null || cells[kExtraCell].contains("GENERATED");
  column.auto_increment = cells[kExtraCell].contains("auto_increment");
  column.primary = cells[kKeyCell] == "PRI";
  return column;
}

Result<std::vector<CatalogTable>> ServerCatalog::read_tables(const std::string& condition) {
  const auto select = [&](std::string_view fields, size_t cells, std::string_view view,
                          std::string_view rest) {
    return connection_.query(
        fmt::format(
            "SELECT {0}(TABLE_SCHEMA), {0}(TABLE_NAME), {1} FROM information_schema.{2} WHERE {3} {4}",
            ignores_case_ ? "LOWER" : "", fields, view, condition, rest),
        cells);
  };
  const auto table_rows = STROM_TRY(select("TABLE_TYPE, ENGINE, TABLE_ROWS, CREATE_OPTIONS", 6, "TABLES",
                                           "AND TABLE_TYPE NOT IN ('VIEW', 'SEQUENCE', 'TEMPORARY')"));
  const auto column_rows =
      STROM_TRY(select(kColumnFields, kColumnCells, "COLUMNS", "ORDER BY ORDINAL_POSITION"));
  const auto key_rows = STROM_TRY(
      select(index_fields(connection_), 6, "STATISTICS", "AND NON_UNIQUE = 0 ORDER BY SEQ_IN_INDEX"));

  if (condition == scope() && settings_.options.excluded->in_use())
    listing_ = list_tables(table_rows, column_rows);
  std::map<SourceName, CatalogTable> by_name;
  for (const auto& row : table_rows) {
    const SourceName name{row[0], row[1]};
    if (selects(name)) by_name[name] = {name, row[2], row[3], parse_number<int64_t>(row[4]).value_or(0)};
  }
  for (const auto& row : column_rows) {
    const auto table = by_name.find({row[0], row[1]});
    if (table != by_name.end()) table->second.columns.push_back(STROM_TRY(parse_column(row)));
  }
  for (const auto& row : key_rows) {
    const auto table = by_name.find({row[0], row[1]});
    if (table != by_name.end()) add_index_part(table->second, std::span(row).subspan(2));
  }
  std::vector<CatalogTable> tables;
  tables.reserve(by_name.size());
  for (auto& [name, table] : by_name) {
    table.choose_key(settings_.rules);
    tables.push_back(std::move(table));
  }
  remember(tables);
  return tables;
}

void ServerCatalog::remember(const std::vector<CatalogTable>& tables) {
  std::optional<LogPosition> end;
  for (const CatalogTable& table : tables) {
    std::string text;
    for (const CatalogColumn& column : table.columns)
      text += fmt::format("{} {} {} {},", quote_name(column.name), column.declared_type, column.collation,
                          column.nullable);
    const size_t hash = std::hash<std::string>()(text);
    KnownColumns& known = known_[table.name];
    known.other_key = !table.append_only && table.key_index != "PRIMARY";
    if (std::exchange(known.hash, hash) == hash) continue;
    if (!end) {
      const auto status = BinlogStatus::read(connection_);
      end = status.ok() ? status->end : UINT64_MAX;
    }
    known.since = *end;
  }
}

bool ServerCatalog::had_same_columns(const SourceName& name, LogPosition position) const {
  const auto found = known_.find(name);
  return found != known_.end() && found->second.since <= position;
}

std::string ServerCatalog::scope() const {
  return database_.empty() ? fmt::format("TABLE_SCHEMA NOT IN ('{}')", fmt::join(kSystemDatabases, "', '"))
                           : "TABLE_SCHEMA = " + string_literal(database_);
}

Result<std::vector<CatalogTable>> ServerCatalog::selected_tables() {
  // A reading is no snapshot, and can miss a table that is being rebuilt. So a change must be seen twice,
  // except that new tables may keep appearing.
  for (int reading = 0; reading < kMaxCatalogReadings; ++reading) {
    auto tables = STROM_TRY(read_tables(scope()));
    std::set<std::string> outline{"tables"};
    for (const CatalogTable& table : tables)
      outline.insert(fmt::format("{} {} {} {}", quote_table(table.name), table.engine, table.key.size(),
                                 table.columns.empty()));
    const auto earlier = std::exchange(last_outline_, outline);
    const auto is_whole = [](const CatalogTable& table) {
      return !table.columns.empty() && !table.engine.empty();
    };
    if (outline == earlier ||
        (reading > 0 && std::ranges::includes(outline, earlier) && std::ranges::all_of(tables, is_whole)))
      return tables;
  }
  return make_error(ErrorCode::kRequestTimeOut,
                    "the source's tables changed during each of {} attempts to list them",
                    kMaxCatalogReadings);
}

Result<CatalogTable> ServerCatalog::table(const SourceName& name) {
  auto tables = STROM_TRY(read_tables(fmt::format("TABLE_SCHEMA = {} AND TABLE_NAME = {}",
                                                  string_literal(name.schema), string_literal(name.table))));
  const auto found = std::ranges::find(tables, name, &CatalogTable::name);
  if (found == tables.end()) return make_error(kTableBroken, "source table {} not found", name.to_string());
  return std::move(*found);
}

Result<std::vector<CatalogColumn>> ServerCatalog::columns(const SourceName& name) {
  // DDL is in the binlog before the catalog shows it. Opening the table waits for its end.
  const Status opened = connection_.execute(fmt::format("SELECT 1 FROM {} LIMIT 0", quote_table(name)));
  if (opened.code() == ErrorCode::kNetwork) return opened.error();
  auto found = table(name);
  if (found.code() == kTableBroken) return std::vector<CatalogColumn>();
  return STROM_TRY(std::move(found)).columns;
}

Result<Charset*> ServerCatalog::charset(uint64_t collation) {
  const auto found = collations_.find(collation);
  if (found == collations_.end())
    return make_error(kTableBroken, "the binlog names collation {}, which the source does not list",
                      collation);
  return found->second;
}

Result<SourceName> ServerCatalog::normalize(SourceName name) {
  if (!ignores_case_ || known_.contains(name)) return name;
  for (std::string* part : {&name.schema, &name.table}) {
    if (std::ranges::none_of(*part, [](unsigned char c) { return c >= 0x80 || (c >= 'A' && c <= 'Z'); }))
      continue;
    const std::string sql =
        fmt::format("SELECT LOWER(CONVERT({} USING utf8mb3))", string_literal(*part, "binary"));
    *part = STROM_TRY(connection_.query_one(sql, 1))[0];
  }
  return name;
}

Result<std::span<const ForeignKey>> ServerCatalog::cascading_keys(const SourceName& parent) {
  if (settings_.cascades == CascadeMode::kIgnore) return std::span<const ForeignKey>();
  return dependencies_->cascading_keys(parent);
}

bool ServerCatalog::covers(const std::string& database) const {
  return database_.empty() ? !contains(kSystemDatabases, database) : database == database_;
}

bool ServerCatalog::selects(const SourceName& name) const {
  return covers(name.schema) && (!settings_.options.selects || settings_.options.selects(name));
}

std::vector<SourceName> ServerCatalog::known_tables(const std::string& database) const {
  std::vector<SourceName> names;
  for (const auto& [name, columns] : known_) {
    if (name.schema == database) names.push_back(name);
  }
  return names;
}

}  // namespace strom::ingest::mysql
