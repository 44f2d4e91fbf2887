// An expression that has been translated into DuckDB's dialect, with the type that PostgreSQL gives it. Pure;
// any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "format/row/value.h"
#include "model/logical_type.h"
#include "pgwire/types.h"

namespace strom::sql::postgres {

namespace oid = pgwire::oid;
using pgwire::Oid;

// DuckDB's decimals have a fixed scale. A numeric whose scale varies from value to value gets this one.
inline constexpr int kFreeScale = 20;
inline constexpr int kMaxPrecision = 38;

struct SqlType {
  // kUnknown is the type of a string literal, NULL or an untyped parameter. kUnspecified is a type that only
  // DuckDB has, such as STRUCT, or one that could not be inferred.
  Oid oid = pgwire::oid::kUnknown;
  std::string storage = {};  // DuckDB's name of the type. It is empty if it is not known.
  // These five apply to numeric and its array.
  int precision = 0;
  int scale = 0;
  bool is_declared = false;  // The type has a modifier, as a column has.
  bool is_free = false;      // Trailing zeros are not part of the value.
  bool is_trimmed = false;   // The same, but only for its text; arithmetic uses the scale.
  size_t length = 0;         // The text of a character(n) is padded to it. Its value has no trailing blanks.
  bool is_vector = false;    // It is an int2vector or oidvector, whose subscripts start at 0.
  std::string reg = {};      // An OID is shown as a name of this type, such as regclass.
  // The value is the text, or the json, that a mirror stores for this type. It stays so until something
  // compares it or computes with it; see logical.h.
  model::LogicalTypePtr logical = nullptr;
  bool shows_source = false;  // The client gets such a value as its source's type.
  bool may_round = false;     // Such a numeric may be a quotient, with more digits than its scale.
  bool is_varchar = false;    // The client gets it as text, but it is a varchar in its source.

  static SqlType of(Oid type);
  static SqlType of_duckdb(std::string_view name);
  static SqlType numeric(int precision, int scale);
  static SqlType free_numeric();

  bool is_unknown() const { return oid == pgwire::oid::kUnknown; }
  bool is_integer() const;  // This includes oid.
  bool is_exact() const { return is_integer() || oid == pgwire::oid::kNumeric; }
  bool is_float() const { return oid == pgwire::oid::kFloat4 || oid == pgwire::oid::kFloat8; }
  bool is_number() const { return is_exact() || is_float(); }
  bool is_text() const { return pgwire::is_text(oid); }
  bool is_json() const { return oid == pgwire::oid::kJson || oid == pgwire::oid::kJsonb; }
  bool is_instant() const;  // It is date, timestamp or timestamptz.
  bool is_array() const { return pgwire::element_of(oid) != 0; }
  bool is_list() const { return storage.ends_with("]"); }  // This includes lists of nested values.
  bool is_nested() const;                                  // The client sees it as json.
  int whole_digits() const;                                // of an exact number

  SqlType element() const;
  SqlType array() const;
  SqlType without_logical() const;
  std::string name() const;  // for messages
};

// The type that PostgreSQL converts both to, or nothing if they are of different kinds.
std::optional<SqlType> common_type(const SqlType& a, const SqlType& b);

struct Expr {
  enum class Form : uint8_t { kScalar, kNull, kRow, kArray };

  std::string sql = "NULL";  // It can be an operand without parentheses.
  SqlType type = {};
  std::string label = "?column?";  // PostgreSQL's name of the result column
  bool has_own_label = false;      // A cast keeps the label.
  Form form = Form::kScalar;
  std::vector<Expr> items = {};                       // of kRow and kArray
  std::optional<std::string> literal = std::nullopt;  // the text of a constant
  int parameter = 0;                                  // The number of a parameter that has no type yet.
  bool is_sample = false;                             // It stands for a parameter that has no value yet.
  bool is_parameter = false;                          // It is a parameter that has not been cast.
  bool has_collate = false;                           // COLLATE has named a collation for it.
  // Other SQL for the same value, if any.
  std::string exact = {};   // a numeric's text, with all digits and PostgreSQL's scale
  std::string digits = {};  // the scale of that text, if `sql` is not rounded
  std::string floor = {};   // the floor of a quotient, in integer arithmetic
  std::string list = {};    // the list of the values that a set-returning function produces
  std::string series = {};  // the same values as a table function
  // Of a kRow on the nullable side of an outer join: SQL that is true if the row exists, and else NULL.
  std::string marker = {};
};

inline Expr expr(std::string sql, SqlType type) { return {std::move(sql), std::move(type)}; }
inline Expr expr(std::string sql, Oid type) { return {std::move(sql), SqlType::of(type)}; }
Expr labelled(Expr value, std::string label);
// Returns a numeric for SQL that gives its text.
Expr free_numeric(std::string text_sql);
// Returns a numeric whose text has as many digits after the point as the SQL `digits` says.
Expr with_digits(Expr number, std::string digits);
// Returns the numeric for this text, which DuckDB's `function` makes of `number` without changing its digits.
Expr with_sign_changed(const Expr& number, std::string_view function, std::string text_sql);
std::string cast_sql(std::string_view sql, std::string_view storage);
std::string joined_sql(const std::vector<Expr>& values, std::string_view separator = ", ");
// Returns SQL that fails with this SQLSTATE and message when it is evaluated.
std::string raise_sql(std::string_view sqlstate, std::string_view message);

// Returns what DuckDB's cast from VARCHAR reads as this scalar, which pgwire::decode() has returned.
std::string duckdb_input(const format::Value& value, Oid type);

}  // namespace strom::sql::postgres
