#include "sql/flight/sql_info.h"

#include <algorithm>
#include <array>
#include <map>

#include <arrow/type.h>
#include <arrow/util/config.h>
#include <nlohmann/json.hpp>

#include "model/table_path.h"
#include "sql/flight/batches.h"

namespace strom::sql {

namespace {

using model::TypeRoot;

// The values of the enum SqlInfo, each with the index of its member in the result's union. JDBC's driver
// fails on a missing entry, and needs the integer type that it expects.
class SqlInfoValues {
 public:
  void text(uint32_t id, std::string_view value) { values_[id] = nlohmann::json::array({0, value}); }
  void flags(std::initializer_list<uint32_t> ids, bool value) {
    for (const uint32_t id : ids) values_[id] = nlohmann::json::array({1, value});
  }
  void limit(uint32_t id, size_t value) { values_[id] = nlohmann::json::array({2, value}); }
  void code(uint32_t id, int32_t value) { values_[id] = nlohmann::json::array({3, value}); }
  void words(uint32_t id, const std::vector<std::string_view>& value) {
    values_[id] = nlohmann::json::array({4, value});
  }
  void conversions(uint32_t id, const nlohmann::json& pairs) {
    values_[id] = nlohmann::json::array({5, pairs});
  }

  const std::map<uint32_t, nlohmann::json>& all() const { return values_; }

 private:
  std::map<uint32_t, nlohmann::json> values_;
};

void add_server_info(const FlightOptions& options, SqlInfoValues& info) {
  const bool write = options.sandbox.write;
  info.text(0, "Strom");
  info.text(1, options.version);
  info.text(2, ARROW_VERSION_STRING);
  info.flags({3}, !write);            // The server is read-only.
  info.flags({4}, true);              // It runs SQL.
  info.flags({5, 9, 11}, false);      // It has no Substrait, CancelQuery or ingest in transactions.
  info.flags({10, 501, 502}, write);  // It has bulk ingest, and DDL for schemas and tables.
  info.code(8, 0);                    // It has no transactions.
  info.code(100, 0);                  // Handles do not expire.
  info.code(101, 0);
}

void add_dialect_info(SqlInfoValues& info) {
  info.code(503, 1);  // Names are case-insensitive, also in quotes.
  info.code(505, 1);
  info.text(504, "\"");
  info.code(507, 3);  // Nulls sort last.
  info.words(508, {"ANTI", "ASOF", "EXCLUDE", "ILIKE", "LIMIT", "PIVOT", "POSITIONAL", "QUALIFY", "SEMI",
                   "SHOW", "SUMMARIZE", "UNPIVOT"});
  info.words(509,
             {"abs", "acos",  "asin", "atan", "atan2", "ceiling", "cos",   "cot",  "degrees", "exp",  "floor",
              "ln",  "log10", "mod",  "pi",   "power", "radians", "round", "sign", "sin",     "sqrt", "tan"});
  info.words(510, {"ascii", "concat", "lcase", "left", "length", "ltrim", "repeat", "replace", "right",
                   "rtrim", "substring", "ucase"});
  info.words(511, {"current_database", "current_schema", "ifnull"});
  info.words(512, {"dayname", "dayofmonth", "dayofweek", "dayofyear", "hour", "minute", "month", "monthname",
                   "now", "quarter", "second", "week", "year"});
  info.text(513, "\\");                            // This escapes `_` and `%` in patterns.
  info.text(514, "");                              // Unquoted names have no special characters.
  info.conversions(517, nlohmann::json::array());  // There is CAST, but no CONVERT.
  info.text(529, "database");
  info.text(530, "procedure");
  info.text(531, "catalog");
  // Aliases, null propagation, table aliases, ORDER BY any expression, LIKE with ESCAPE, NOT NULL, the
  // catalog as the first part of a name, correlated subqueries, and batch updates.
  info.flags({515, 516, 518, 520, 521, 523, 524, 532, 539, 572}, true);
  // DDL for catalogs, access to all tables, restrictions on table aliases, foreign keys, SELECT FOR UPDATE,
  // procedures, a limit on rows, transactions, savepoints, and the features of callable statements and LOBs.
  info.flags({500, 506, 519, 527, 536, 537, 556, 563, 565, 566, 573, 574, 575, 576}, false);
  info.code(522, 0b11);    // GROUP BY takes any column.
  info.code(525, 0b11);    // The dialect has ODBC's minimum and core grammar.
  info.code(526, 0b1);     // It has the entry level of SQL-92.
  info.code(528, 0b110);   // It has all outer joins.
  info.code(538, 0b1111);  // It has all kinds of subquery.
  info.code(540, 0b11);    // It has UNION and UNION ALL.
  // There are no procedures, indexes, privileges, positioned updates, or cursors that scroll or update.
  for (const uint32_t id : {533, 534, 535, 568, 570, 571}) info.code(id, 0);
  info.code(564, 0b1);   // The only isolation level is none.
  info.code(567, 0b10);  // Result sets are forward-only and read-only.
  info.code(569, 0b10);
  // These are limits, of which 0 means none, and the default isolation level, which is none.
  for (uint32_t id = 541; id <= 562; ++id) {
    if (id != 556) info.limit(id, 0);
  }
  info.limit(552, model::kMaxNameLength);
  info.limit(559, model::kMaxNameLength);
  info.limit(557, serve::kMaxWorkerRequestBytes);
}

struct XdbcType {
  TypeRoot root;
  std::string_view name;
  int32_t code;  // of java.sql.Types
  int32_t size;  // The most digits, characters or bytes.
  std::string_view literal_prefix = {};
};

// These are ordered by code, as the result must be.
constexpr std::array<XdbcType, 14> kXdbcTypes{{
    {TypeRoot::kBoolean, "BOOLEAN", -7, 1},
    {TypeRoot::kTinyInt, "TINYINT", -6, 3},
    {TypeRoot::kBigInt, "BIGINT", -5, 19},
    {TypeRoot::kBytes, "BLOB", -3, INT32_MAX, "BLOB '"},
    {TypeRoot::kDecimal, "DECIMAL", 3, 38},
    {TypeRoot::kInteger, "INTEGER", 4, 10},
    {TypeRoot::kSmallInt, "SMALLINT", 5, 5},
    {TypeRoot::kFloat, "FLOAT", 6, 7},
    {TypeRoot::kDouble, "DOUBLE", 8, 15},
    {TypeRoot::kString, "VARCHAR", 12, INT32_MAX, "'"},
    {TypeRoot::kDate, "DATE", 91, 10, "DATE '"},
    {TypeRoot::kTime, "TIME", 92, 12, "TIME '"},
    {TypeRoot::kTimestamp, "TIMESTAMP", 93, 29, "TIMESTAMP '"},
    {TypeRoot::kTimestampLtz, "TIMESTAMPTZ", 93, 35, "TIMESTAMPTZ '"},
}};

nlohmann::json type_info_row(const XdbcType& type) {
  constexpr int kNullable = 1;
  constexpr int kFullySearchable = 3;
  constexpr int kDateTime = 9;
  const auto value_if = [](bool known, const nlohmann::json& value) {
    return known ? value : nlohmann::json();
  };
  const bool quoted = !type.literal_prefix.empty();
  const bool number = !quoted && type.root != TypeRoot::kBoolean;
  const bool decimal = type.root == TypeRoot::kDecimal;
  const bool temporal = type.code > 90;
  return {type.name,
          type.code,
          type.size,
          value_if(quoted, type.literal_prefix),
          value_if(quoted, "'"),
          value_if(decimal, nlohmann::json::array({"precision", "scale"})),
          kNullable,
          type.root == TypeRoot::kString,
          kFullySearchable,
          value_if(number, false),
          decimal,
          value_if(number, type.root == TypeRoot::kInteger || type.root == TypeRoot::kBigInt),
          type.name,
          value_if(decimal, 0),
          value_if(decimal, type.size),
          temporal ? kDateTime : type.code,
          value_if(temporal, type.code - 90),
          value_if(number, 10),
          nullptr};
}

}  // namespace

columnar::SchemaPtr sql_info_schema() {
  using arrow::field;
  const auto value = arrow::dense_union(
      {field("string_value", arrow::utf8()), field("bool_value", arrow::boolean()),
       field("bigint_value", arrow::int64()), field("int32_bitmask", arrow::int32()),
       field("string_list", arrow::list(arrow::utf8())),
       field("int32_to_int32_list_map", arrow::map(arrow::int32(), arrow::list(arrow::int32())))});
  return arrow::schema({field("info_name", arrow::uint32(), false), field("value", value, false)});
}

Result<columnar::Batch> sql_info(const FlightOptions& options, const std::vector<uint32_t>& wanted) {
  SqlInfoValues info;
  add_server_info(options, info);
  add_dialect_info(info);
  nlohmann::json rows = nlohmann::json::array();
  for (const auto& [id, value] : info.all()) {
    if (wanted.empty() || std::ranges::count(wanted, id) > 0)
      rows.push_back(nlohmann::json::array({id, value}));
  }
  return batch_from_json(sql_info_schema(), rows.dump());
}

columnar::SchemaPtr type_info_schema() {
  using arrow::field;
  const auto& text = arrow::utf8();
  const auto& number = arrow::int32();
  const auto& flag = arrow::boolean();
  return arrow::schema(
      {field("type_name", text, false), field("data_type", number, false), field("column_size", number),
       field("literal_prefix", text), field("literal_suffix", text),
       field("create_params", arrow::list(field("item", text, false))), field("nullable", number, false),
       field("case_sensitive", flag, false), field("searchable", number, false),
       field("unsigned_attribute", flag), field("fixed_prec_scale", flag, false),
       field("auto_increment", flag), field("local_type_name", text), field("minimum_scale", number),
       field("maximum_scale", number), field("sql_data_type", number, false),
       field("datetime_subcode", number), field("num_prec_radix", number),
       field("interval_precision", number)});
}

Result<columnar::Batch> type_info(std::optional<int32_t> data_type) {
  nlohmann::json rows = nlohmann::json::array();
  for (const XdbcType& type : kXdbcTypes) {
    if (data_type.value_or(type.code) == type.code) rows.push_back(type_info_row(type));
  }
  return batch_from_json(type_info_schema(), rows.dump());
}

std::string sql_type_name(const model::DataType& type) {
  if (type.root == TypeRoot::kArray) return "ARRAY";
  if (type.root == TypeRoot::kMap) return "MAP";
  if (type.root == TypeRoot::kRow) return "STRUCT";
  const TypeRoot root = type.root == TypeRoot::kChar     ? TypeRoot::kString
                        : type.root == TypeRoot::kBinary ? TypeRoot::kBytes
                                                         : type.root;
  const auto* found = std::ranges::find(kXdbcTypes, root, &XdbcType::root);
  STROM_CHECK(found != kXdbcTypes.end(), "the type {} has no name in SQL", type);
  return std::string(found->name);
}

}  // namespace strom::sql
