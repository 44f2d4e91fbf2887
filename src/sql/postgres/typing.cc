// The constants, parameters and probes of Typing.
#include "sql/postgres/typing.h"

#include <algorithm>

#include <fmt/ranges.h>

#include "sql/postgres/host_functions.h"
#include "sql/postgres/logical.h"

namespace strom::sql::postgres {

namespace {

constexpr int kMaxParameters = 65'535;

// A statement that is only described gets these values, which no function refuses when it is bound.
std::string_view sample_text(Oid type) {
  const SqlType kind{type};
  if (kind.is_array()) return "{}";
  if (kind.is_text()) return "UTC";
  if (type == oid::kUuid) return "00000000000000000000000000000001";
  return kind.is_instant() || type == oid::kTime || type == oid::kTimetz ? "2000-01-01 00:00" : "1";
}

Expr numeric_constant(const std::string& text) {
  const std::string_view digits = std::string_view(text).substr(text.starts_with('-') ? 1 : 0);
  const size_t whole = std::min(digits.find('.'), digits.size());
  const size_t scale = digits.size() - std::min(whole + 1, digits.size());
  if (whole + scale > kMaxPrecision || text.back() > '9') return free_numeric(string_literal(text));
  SqlType type = SqlType::numeric(static_cast<int>(whole + scale), static_cast<int>(scale));
  type.is_trimmed = scale > 0 && text.back() != '0';
  return expr(cast_sql(string_literal(text), type.storage), type);
}

}  // namespace

Typing::Typing(const TranslationInput& input, Translated& result) : input_(input), result_(result) {
  result_.parameters = input.request.parameter_types;
}

Expr Typing::fail(pgwire::Diagnostic diagnostic) {
  if (!failed()) result_.failure = std::move(diagnostic);
  return {};
}

void Typing::fail_binding(const Error& error) {
  if (!failed()) result_.bind_error = error;
}

void Typing::evaluate_once(Expr& value) {
  if (!volatiles_.bind(value))
    warn(
        "beside a subquery or a set, an operand such as random() is evaluated more than once; compute it in "
        "WITH … AS MATERIALIZED");
}

std::string Typing::new_name() { return fmt::format("strom_{}", ++names_); }

void Typing::add_logical_types(const SqlName& table, std::span<SqlType* const> columns) {
  if (!input_.logical_types || table.size() != 2 || failed()) return;
  const LogicalColumns found = input_.logical_types(table[0], table[1]);
  for (size_t i = 0; i < columns.size(); ++i) {
    SqlType& type = *columns[i];
    type = found.types.size() == columns.size() ? column_type(type, found.types[i], found.are_shown)
                                                : view_column_type(type);
    if (type.logical != nullptr)
      named_types_.try_emplace(logical_name(*type.logical), type.is_list() ? type.element() : type);
  }
}

std::optional<SqlType> Typing::logical_type_named(const std::string& name) {
  if (const auto found = named_types_.find(name); found != named_types_.end()) return found->second;
  model::LogicalType type{.kind = model::LogicalType::Kind::kText, .collation = name};
  if (name != model::Collation::kCitext) {
    auto labels = checked(catalog().enum_labels(name));
    if (!labels) return std::nullopt;
    type = {.kind = model::LogicalType::Kind::kEnum, .name = name, .labels = *std::move(labels)};
  }
  return column_type(SqlType::of(oid::kText), std::make_shared<const model::LogicalType>(type), true);
}

SqlType Typing::probe(const std::vector<Expr>& arguments,
                      const std::function<std::string(const std::vector<Expr>&)>& make) {
  std::vector<Expr> stand_ins;
  std::string columns = "1";
  for (const Expr& argument : arguments) {
    const bool is_constant = argument.literal || argument.is_sample || argument.type.is_unknown();
    if (failed() || (!is_constant && argument.type.storage.empty())) return {oid::kUnspecified};
    stand_ins.push_back(is_constant ? argument : expr(fmt::format("a{}", stand_ins.size()), argument.type));
    if (!is_constant)
      columns += fmt::format(", {} AS {}", cast_sql("NULL", argument.type.storage), stand_ins.back().sql);
  }
  // Any error is reported when the statement itself is bound.
  const auto bound = bind(fmt::format("SELECT {} FROM (SELECT {})", make(stand_ins), columns));
  if (!bound.ok() || bound->size() != 1) return {oid::kUnspecified};
  SqlType type = SqlType::of_duckdb(bound->front().type);
  type.is_declared = false;
  return type;
}

std::string Typing::now() const {
  const std::optional<int64_t> time_ms = request().transaction_ms;
  return time_ms ? fmt::format("make_timestamptz({}000)", *time_ms) : "now()";
}

Expr Typing::string_constant(std::string text) {
  Expr value{string_literal(text)};
  value.literal = std::move(text);
  return value;
}

Expr Typing::constant_of(const format::Value& value, Oid type) {
  const SqlType own = SqlType::of(type);
  if (value.is_null()) return coerce({.form = Expr::Form::kNull}, own);
  if (const auto* array = value.get_if<format::ArrayValue>()) {
    std::vector<Expr> elements;
    elements.reserve(array->elements.size());
    for (const format::Value& element : array->elements)
      elements.push_back(constant_of(element, pgwire::element_of(type)));
    return elements.empty() ? convert(array_of({}), own) : array_of(std::move(elements));
  }
  std::string text;
  pgwire::encode(text, value, type, false, {.zone = zone()});
  Expr result = expr(string_literal(duckdb_input(value, type)), own);
  if (type == oid::kNumeric) {
    result = numeric_constant(text);
  } else if (type == oid::kJsonb) {
    result.sql = host("jsonb", {result.sql});
  } else if (type == oid::kInt4 && !text.starts_with('-')) {
    result.sql = text;
  } else if (own.storage != "VARCHAR") {
    result.sql = cast_sql(result.sql, own.storage);
  }
  result.literal = std::move(text);
  return result;
}

Expr Typing::constant(std::string_view text, Oid type) {
  if (SqlType{type}.is_instant()) {
    const std::string word = to_lower(trim(text));
    if (word == "now") return convert(expr(now(), oid::kTimestamptz), type);
    if (word == "today" || word == "tomorrow" || word == "yesterday") {
      const int days = word == "today" ? 0 : word == "tomorrow" ? 1 : -1;
      return convert(expr(fmt::format("(CAST({} AS DATE) + {})", now(), days), oid::kDate), type);
    }
  }
  const Result<format::Value> value = pgwire::decode(text, type, false, input_.style);
  return value.ok() ? constant_of(*value, type) : fail(pgwire::diagnostic_of(value.error()));
}

Expr Typing::parameter_value(int number, Oid type) {
  const auto index = static_cast<size_t>(number - 1);
  if (!request().execute) {
    Expr sample = constant(sample_text(type), type);
    sample.literal.reset();
    sample.is_sample = true;
    return sample;
  }
  const std::optional<std::string>& bytes = request().values[index];
  if (!bytes) return constant_of({}, type);
  if (!pgwire::is_binary(request().value_formats, index)) return constant(*bytes, type);
  const Result<format::Value> value = pgwire::decode(*bytes, type, true, input_.style);
  return value.ok() ? constant_of(*value, type) : fail(pgwire::diagnostic_of(value.error()));
}

Expr Typing::parameter(int number) {
  const auto count = static_cast<size_t>(number);
  if (number < 1 || number > kMaxParameters || (request().execute && count > request().values.size()))
    return fail("42P02", fmt::format("there is no parameter ${}", number));
  if (result_.parameters.size() < count) result_.parameters.resize(count);
  const Oid type = result_.parameters[count - 1];
  if (!pgwire::is_untyped(type)) {
    Expr value = parameter_value(number, type);
    value.is_parameter = true;
    return value;
  }
  if (!request().execute) return {.sql = "NULL", .parameter = number};
  // Until it is coerced, the value is a string, which DuckDB converts as it needs.
  const bool is_binary = pgwire::is_binary(request().value_formats, count - 1);
  return {.sql = is_binary && request().values[count - 1] ? "''" : parameter_value(number, oid::kText).sql,
          .parameter = number};
}

Expr Typing::coerce(Expr value, const SqlType& type) {
  if (!value.type.is_unknown() || type.is_unknown()) return value;
  if (type.logical != nullptr) return to_logical(*this, std::move(value), type);
  const Oid read = type.oid == oid::kUnspecified || !type.reg.empty() ? oid::kText : type.oid;
  Expr typed;
  if (value.parameter != 0) {
    Oid& inferred = result_.parameters[static_cast<size_t>(value.parameter - 1)];
    if (pgwire::is_untyped(inferred)) inferred = read;
    typed = parameter_value(value.parameter, inferred);
  } else if (value.literal && type.is_vector) {
    std::string elements = fmt::format("{{{}}}", trim(*value.literal));
    std::ranges::replace(elements, ' ', ',');
    typed = constant(elements, read);
  } else if (value.literal) {
    typed = constant(*value.literal, read);
  } else {
    // NULL must not widen the numeric that it is unified with.
    const SqlType own = type.oid == oid::kNumeric && type.is_free ? SqlType::numeric(1, 0) : type;
    typed = expr(own.storage.empty() ? "NULL" : cast_sql("NULL", own.storage), own);
    typed.form = Expr::Form::kNull;
  }
  typed.label = std::move(value.label);
  typed.has_own_label = value.has_own_label;
  return type.reg.empty() || failed() ? typed : convert(std::move(typed), type);
}

SqlType Typing::unify(std::span<Expr> values) {
  // A driver declares a parameter with the type that it was described with.
  const auto own =
      std::ranges::find_if(values, [](const Expr& value) { return value.type.logical != nullptr; });
  for (Expr& value : values) {
    if (own != values.end() && !own->type.is_list() && value.is_parameter && value.type.oid == oid::kText &&
        value.type.logical == nullptr)
      value = to_logical(*this, std::move(value), own->type);
  }
  settle_characters(*this, values);
  const auto common = [&] {
    std::optional<SqlType> type = SqlType();
    for (const Expr& value : values) type = type ? common_type(*type, value.type) : type;
    return type;
  };
  std::optional<SqlType> type = common();
  if (type && type->is_unknown()) type = SqlType::of(oid::kText);
  // A literal may have more digits than the other numerics, so the type is found again.
  for (Expr& value : values) {
    note_nesting(value, false);
    if (type || value.parameter != 0)
      value = coerce(std::move(value), type.value_or(SqlType::of(oid::kText)));
  }
  if (type && !values.empty()) type = common();
  if (!type || type->logical == nullptr) {
    // Text that meets other text stays as it is, as without a logical type.
    const bool is_text = type && (type->is_list() ? type->element() : *type).is_text();
    for (Expr& value : values)
      value = is_text ? convert(std::move(value), *type) : typed(*this, std::move(value));
    if (!values.empty()) type = common();
    if (type && type->is_unknown()) type = SqlType::of(oid::kText);
  }
  if (!type) return {oid::kUnspecified};
  for (Expr& value : values) value = convert(std::move(value), *type);
  return *type;
}

void Typing::note_nesting(const Expr& value, bool is_element) {
  if (value.form == Expr::Form::kRow) {
    warn(
        "unlike in PostgreSQL, a row value in an array, a subquery or a choice of values is json; "
        "build it with json_build_object(), or pass its fields");
  } else if (is_element && value.type.is_list()) {
    warn(
        "unlike in PostgreSQL, an array of arrays has one dimension and the type json; "
        "build it with json_agg() or json_build_array()");
  }
}

Expr Typing::array_of(std::vector<Expr> elements) {
  if (!elements.empty()) note_nesting(elements.front(), true);
  const SqlType element = unify(elements);
  Expr array = expr(fmt::format("[{}]", joined_sql(elements)), element.array());
  array.type.is_declared = false;
  if (!array.type.storage.empty()) array.sql = cast_sql(array.sql, array.type.storage);
  array.form = Expr::Form::kArray;
  array.items = std::move(elements);
  return array;
}

std::string Typing::host(std::string_view name, const std::vector<std::string>& arguments) {
  return fmt::format("{}('{}', {})", kHostFunction, name, fmt::join(arguments, ", "));
}

std::string Typing::type_arguments(Oid type) const {
  return fmt::format("'{}', {}", type, string_literal(zone().name()));
}

std::string Typing::transform(const Expr& list, const std::function<std::string(const Expr&)>& make) {
  // Equal expressions must have equal SQL, for GROUP BY.
  const std::string name = fmt::format("strom_item_{}", ++lambdas_);
  const std::string body = make(expr(name, list.type.element()));
  --lambdas_;
  return fmt::format("list_transform({}, lambda {}: {})", list.sql, name, body);
}

}  // namespace strom::sql::postgres
