// Typing: the state of one statement's translation, and the conversions between types. The first failure is
// kept, and later calls return placeholders, so callers need not check each step. One thread.
#pragma once

#include <map>
#include <span>
#include <string>
#include <vector>

#include "sql/postgres/translate.h"
#include "sql/postgres/volatile_calls.h"

namespace strom::sql::postgres {

// Templates repeat their arguments, so nested calls multiply the size of the translation.
inline constexpr size_t kMaxTranslationBytes = size_t{16} << 20;

class Typing {
 public:
  Typing(const TranslationInput& input, Translated& result);

  const pgwire::WorkerRequest& request() const { return input_.request; }
  SystemCatalog& catalog() const { return input_.catalog; }
  const pgwire::SessionZone& zone() const { return input_.style.zone; }

  VolatileCalls& volatiles() { return volatiles_; }
  void evaluate_once(Expr& value);

  bool failed() const { return result_.failure || result_.bind_error; }
  Expr fail(pgwire::Diagnostic diagnostic);
  Expr fail(std::string sqlstate, std::string message) {
    return fail(pgwire::Diagnostic{std::move(sqlstate), std::move(message)});
  }
  Expr unsupported(std::string_view what) { return fail("0A000", fmt::format("{} is not supported", what)); }
  void warn(std::string message) { result_.warning = std::move(message); }
  void fail_binding(const Error& error);
  // Returns an empty value after an error.
  template <class T>
  T checked(Result<T> result) {
    if (result.ok()) return *std::move(result);
    fail_binding(result.error());
    return {};
  }

  Result<std::vector<BoundColumn>> bind(const std::string& query) const { return input_.bind(query); }
  std::vector<std::string> primary_key(const SqlName& table) const {
    return input_.primary_key && table.size() == 2 ? input_.primary_key(table[0], table[1]) : SqlName();
  }
  // Gives the columns of a table their logical types, whose names casts can then use.
  void add_logical_types(const SqlName& table, std::span<SqlType* const> columns);
  // It also finds citext, and the enums of the catalog.
  std::optional<SqlType> logical_type_named(const std::string& name);
  // Asks DuckDB for the type of the SQL that `make` returns for stand-ins of the arguments.
  SqlType probe(const std::vector<Expr>& arguments,
                const std::function<std::string(const std::vector<Expr>&)>& make);
  // Returns a name that the statement does not use.
  std::string new_name();

  // Returns the SQL of the time at which the transaction began.
  std::string now() const;
  Expr parameter(int number);
  static Expr string_constant(std::string text);
  // Reads a constant as PostgreSQL does.
  Expr constant(std::string_view text, Oid type);

  // Gives a literal, NULL or parameter without a type this type. Any other value is returned as it is.
  Expr coerce(Expr value, const SqlType& type);
  Expr settle(Expr value) { return coerce(std::move(value), SqlType::of(oid::kText)); }
  // Both keep the label. convert() rounds to the scale of a numeric type, and to_numeric() keeps all digits.
  Expr convert(Expr value, const SqlType& type);
  Expr convert(Expr value, Oid type);
  Expr to_numeric(Expr value);
  // Converts the values to their common type, and returns it. Values of different kinds are left to DuckDB.
  SqlType unify(std::span<Expr> values);
  // Warns if the value is a row that loses its fields' types, or an array that becomes an element of one.
  void note_nesting(const Expr& value, bool is_element);
  Expr array_of(std::vector<Expr> elements);
  // Truncates nanoseconds, which DuckDB would round, and widens the types that PostgreSQL lacks.
  Expr plain(Expr value);

  // Each returns the SQL of a VARCHAR: the value as a client sees it, as a cast to text gives it, and as
  // JSON.
  std::string output_text(const Expr& value);
  std::string cast_text(const Expr& value);
  std::string json_text(const Expr& value);
  // Returns the SQL of the JSON string that the value is as the key of an object.
  std::string json_key(const Expr& value);
  // Returns a call of a function of host_functions.h, whose arguments are VARCHARs.
  static std::string host(std::string_view name, const std::vector<std::string>& arguments);
  // The arguments with which a host function reads or writes a value of this type in the session's zone.
  std::string type_arguments(Oid type) const;
  // A date, time or float as the VARCHAR that a host function expects.
  std::string host_text(const Expr& value);
  // Applies `make` to each element of a list.
  std::string transform(const Expr& list, const std::function<std::string(const Expr&)>& make);

 private:
  Expr constant_of(const format::Value& value, Oid type);
  Expr parameter_value(int number, Oid type);
  Expr converted(const Expr& value, const SqlType& type);
  Expr from_text(const Expr& value, const SqlType& type);
  std::string row_text(const Expr& row);

  const TranslationInput& input_;
  Translated& result_;
  VolatileCalls volatiles_;
  std::map<std::string, SqlType> named_types_;
  int names_ = 0;
  int lambdas_ = 0;  // the depth of transform()
};

}  // namespace strom::sql::postgres
