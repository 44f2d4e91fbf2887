#include "sql/write/exact_predicate.h"

#include <algorithm>

#include <arrow/array.h>
#include <arrow/record_batch.h>
#include <fmt/ranges.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "pgwire/logical_values.h"
#include "sql/source_types.h"
#include "sql/write/row_condition.h"
#include "sql/write/row_statements.h"

namespace strom::sql {

namespace {

using format::Operator;
using format::Predicate;

// A constant as the nearest value of its column's type. No value of that type is between the two.
struct NearestValue {
  // These are the results of PredicateBuilder::value_row().
  enum Side : int8_t { kBelow = -1, kExact = 0, kAbove = 1, kNull = 2, kOutOfRange = 3 };
  int32_t side = kExact;
  format::Value value = {};
};

bool is_null_type(std::string_view type) { return type == "\"NULL\"" || type == "NULL"; }
bool is_float_type(std::string_view type) { return type == "FLOAT" || type == "DOUBLE"; }
bool is_date_or_timestamp(std::string_view type) { return type == "DATE" || type.starts_with("TIMESTAMP"); }
bool is_zoned_type(std::string_view type) { return type.contains("TZ") || type.ends_with("TIME ZONE"); }

bool is_exact_number_type(std::string_view type) {
  if (type == "HUGEINT" || (type.starts_with("DECIMAL(") && type.ends_with(')'))) return true;
  if (type.starts_with('U')) type.remove_prefix(1);
  return type == "TINYINT" || type == "SMALLINT" || type == "INTEGER" || type == "BIGINT";
}

// DuckDB casts both operands to a common type. That cast must keep different values of the column apart, and
// in their order. `own` and `other` are DuckDB's names of the types of the column and the constant.
bool keeps_column_order(const model::DataType& column, std::string_view own, std::string_view other,
                        bool utc) {
  constexpr int32_t kExactDoubleDigits = 15;
  if (is_float_type(own)) return is_float_type(other) || is_exact_number_type(other);
  if (is_exact_number_type(own)) {
    const bool is_short =
        column.root == model::TypeRoot::kDecimal ? column.precision <= kExactDoubleDigits : own != "BIGINT";
    return is_exact_number_type(other) || (other == "DOUBLE" && is_short);
  }
  if (!is_date_or_timestamp(own) || !is_date_or_timestamp(other) || other.ends_with("_NS")) return false;
  if (own.ends_with("_NS")) return is_zoned_type(own) == is_zoned_type(other);
  return utc || is_zoned_type(own) || !is_zoned_type(other);
}

// Returns the test for a pattern of LIKE that has % only at its ends.
std::optional<std::pair<Operator, std::string>> like_test(std::string_view pattern) {
  const bool before = pattern.starts_with('%');
  while (pattern.starts_with('%')) pattern.remove_prefix(1);
  const bool after = pattern.ends_with('%');
  while (pattern.ends_with('%')) pattern.remove_suffix(1);
  if (pattern.find_first_of("%_") != std::string_view::npos) return std::nullopt;
  const Operator anchored = after ? Operator::kStartsWith : Operator::kEqual;
  return std::pair(before ? (after ? Operator::kContains : Operator::kEndsWith) : anchored,
                   std::string(pattern));
}

// DuckDB has microseconds where a column stores milliseconds.
NearestValue stored_nearest(const arrow::Array& array, int64_t row, const model::DataType& type,
                            int32_t side) {
  NearestValue nearest{side, columnar::value_at(array, row)};
  if (side >= NearestValue::kNull) return nearest;
  if (nearest.value.is_null()) return {NearestValue::kOutOfRange};
  if (array.type_id() == arrow::Type::TIME64 && array.data()->GetValues<int64_t>(1)[row] % 1000 != 0)
    nearest.side = NearestValue::kBelow;
  const auto* time = nearest.value.get_if<format::Timestamp>();
  if (time == nullptr || type.precision > 3 || *time == format::Timestamp{time->millis, 0}) return nearest;
  return {NearestValue::kBelow, format::Timestamp{time->millis, 0}};
}

class PredicateBuilder {
 public:
  PredicateBuilder(StatementContext& context, const model::TableInfo& table, RowCondition condition,
                   bool purges)
      : context_(context), table_(table), condition_(std::move(condition)), purges_(purges) {}

  Result<Predicate> build() {
    if (!condition_.constants.empty()) {
      STROM_TRY(check_session());
      STROM_TRY(check_types(STROM_TRY(constant_types())));
      STROM_TRY(evaluate());
    }
    return predicate_of(condition_.root);
  }

 private:
  const model::Column& column(size_t position) const { return table_.schema.columns()[position]; }

  Status check_session() {
    const WithoutParameters plain(context_);
    column_types_ = STROM_TRY(context_.describe_query(selection_query(table_, {}))).types;
    STROM_CHECK(column_types_.size() == table_.schema.columns().size(), "a column has no type");
    // The sandbox allows no SET.
    if (!context_.options().sandbox) {
      const std::string zone = STROM_TRY(query_string(context_, "SELECT current_setting('TimeZone')"));
      utc_ = zone == "UTC" || zone == "Etc/UTC";
      if (!STROM_TRY(query_string(context_, "SELECT current_setting('default_collation')")).empty())
        return make_error(kQueryInvalid, "default_collation is set");
    }
    if (condition_.functions.empty()) return {};
    std::ranges::sort(condition_.functions);
    condition_.functions.erase(std::ranges::unique(condition_.functions).begin(), condition_.functions.end());
    const std::string found = STROM_TRY(query_string(
        context_,
        fmt::format("SELECT min(function_name) FROM duckdb_functions() WHERE (stability = 'VOLATILE' "
                    "OR NOT internal) AND list_contains({}, lower(function_name))",
                    list_literal(condition_.functions))));
    if (found.empty()) return {};
    return make_error(kQueryInvalid, "the condition calls {}, which is volatile or a macro", excerpt(found));
  }

  // Calls `take` with each row of the VALUES list, in order. The first column is the row's index.
  template <class Take>
  Status read_values(const std::vector<std::string>& rows, Take take) {
    auto result = context_.query(fmt::format("FROM (VALUES {}) ORDER BY 1", fmt::join(rows, ", ")));
    if (!result.ok()) {
      const std::string& message = result.error().message;
      return Error{result.code(), message.substr(0, message.find('\n'))};
    }
    while (const columnar::Batch batch = STROM_TRY(result->rows())) {
      for (int64_t row = 0; row < batch->num_rows(); ++row) take(*batch, row);
    }
    return {};
  }

  Result<std::vector<std::string>> constant_types() {
    std::vector<std::string> rows;
    rows.reserve(condition_.constants.size());
    for (const ConditionConstant& constant : condition_.constants)
      rows.push_back(fmt::format("({}, typeof(({})))", rows.size(), constant.text));
    std::vector<std::string> types;
    STROM_TRY(read_values(rows, [&](const arrow::RecordBatch& batch, int64_t row) {
      types.push_back(columnar::value_at(*batch.column(1), row).get<std::string>());
    }));
    return types;
  }

  Status check_types(const std::vector<std::string>& types) const {
    std::string list_type;
    for (size_t i = 0; i < types.size(); ++i) {
      const ConditionConstant& constant = condition_.constants[i];
      const model::Column& compared = column(constant.column);
      const std::string& own = column_types_[constant.column];
      if (constant.list == i) list_type.clear();
      if (is_null_type(types[i]) || converted_type(table_, compared) != nullptr) continue;
      const std::string& type = constant.is_untyped && types[i] == "VARCHAR" ? own : types[i];
      const bool is_cut =
          own.starts_with("TIMESTAMP") && compared.type.precision > 6 && !own.ends_with("_NS");
      if (is_cut || compared.type.is_nested() ||
          (type != own && !keeps_column_order(compared.type, own, type, utc_))) {
        return make_error(kQueryInvalid,
                          "the condition compares the {} column {} with {}, which is of type {}", own,
                          excerpt(compared.name), excerpt(constant.text), type);
      }
      // The constants of a list also influence each other's casts.
      const bool is_number = is_exact_number_type(type) && !(constant.is_untyped && types[i] == "VARCHAR");
      const std::string family = is_number ? "number" : type;
      if (!list_type.empty() && list_type != family)
        return make_error(kQueryInvalid, "the constants for column {} differ in type",
                          excerpt(compared.name));
      list_type = family;
    }
    return {};
  }

  // The row has the constant's index, its NearestValue::Side, and a cell for each of `lanes`.
  std::string value_row(size_t index, const std::vector<size_t>& lanes) const {
    const ConditionConstant& constant = condition_.constants[index];
    const std::string& type = column_types_[constant.column];
    const bool is_converted = converted_type(table_, column(constant.column)) != nullptr;
    const std::string cast = is_converted ? fmt::format("({})::VARCHAR", constant.text)
                                          : fmt::format("TRY_CAST(({}) AS {})", constant.text, type);
    std::string row = fmt::format(
        "({0}, CASE WHEN ({1}) IS NULL THEN 2 WHEN {2} IS NULL{3} THEN 3 WHEN {2} < ({1}) THEN -1 "
        "WHEN {2} > ({1}) THEN 1 ELSE 0 END::INTEGER",
        index, constant.text, cast,
        is_date_or_timestamp(type) ? fmt::format(" OR {}::VARCHAR LIKE '%infinity'", cast) : "");
    if (is_converted) row = fmt::format("({}, if({} IS NULL, 2, 0)::INTEGER", index, cast);
    for (const size_t lane : lanes) row += ", " + (lane == constant.column ? cast : "NULL");
    return row + ")";
  }

  Status evaluate() {
    const std::vector<ConditionConstant>& constants = condition_.constants;
    std::vector<size_t> lanes;
    for (const ConditionConstant& constant : constants) {
      if (!contains(lanes, constant.column)) lanes.push_back(constant.column);
    }
    std::vector<std::string> rows;
    rows.reserve(constants.size());
    while (rows.size() < constants.size()) rows.push_back(value_row(rows.size(), lanes));
    STROM_TRY(read_values(rows, [&](const arrow::RecordBatch& batch, int64_t row) {
      const size_t position = constants.at(values_.size()).column;
      const auto lane = static_cast<int>(std::ranges::find(lanes, position) - lanes.begin());
      values_.push_back(stored_nearest(*batch.column(2 + lane), row, column(position).type,
                                       columnar::value_at(*batch.column(1), row).get<int32_t>()));
    }));
    STROM_CHECK(values_.size() == constants.size(), "a constant has no value");
    const auto bad = std::ranges::find(values_, NearestValue::kOutOfRange, &NearestValue::side);
    if (bad == values_.end()) return {};
    const ConditionConstant& constant = constants[static_cast<size_t>(bad - values_.begin())];
    return make_error(kQueryInvalid, "{} is no value of the {} column {}", excerpt(constant.text),
                      column_types_[constant.column], excerpt(column(constant.column).name));
  }

  Result<Predicate> test(size_t position, Operator op, std::vector<format::Value> literals = {}) const {
    auto made = Predicate::compare(table_.schema, position, op, std::move(literals));
    if (!made.ok()) return Error{kQueryInvalid, made.error().message};
    return made;
  }

  Result<Predicate> list_test(const ConditionNode& node, bool excludes) const {
    std::vector<format::Value> literals;
    for (const size_t index : node.constants) {
      if (excludes && values_[index].side == NearestValue::kNull) return Predicate::any_of({});
      if (values_[index].side == NearestValue::kExact) literals.push_back(values_[index].value);
    }
    if (literals.empty()) return excludes ? test(node.column, Operator::kIsNotNull) : Predicate::any_of({});
    const Operator one = excludes ? Operator::kNotEqual : Operator::kEqual;
    const Operator op = literals.size() == 1 ? one : (excludes ? Operator::kNotIn : Operator::kIn);
    return test(node.column, op, std::move(literals));
  }

  Result<Predicate> comparison(const ConditionNode& node) const {
    using enum format::Operator;
    if (node.constants.empty()) return test(node.column, node.op);
    if (node.op == kEqual || node.op == kIn) return list_test(node, false);
    if (node.op == kNotEqual || node.op == kNotIn) return list_test(node, true);
    const NearestValue& nearest = values_[node.constants.front()];
    if (nearest.side == NearestValue::kNull) return Predicate::any_of({});
    const bool less = node.op == kLess || node.op == kLessOrEqual;
    Operator op = node.op;
    if (nearest.side == NearestValue::kBelow) op = less ? kLessOrEqual : kGreater;
    if (nearest.side == NearestValue::kAbove) op = less ? kLess : kGreaterOrEqual;
    return test(node.column, op, {nearest.value});
  }

  Result<Predicate> null_safe_comparison(const ConditionNode& node) const {
    const bool distinct = node.op == Operator::kNotEqual;
    if (values_[node.constants.front()].side == NearestValue::kNull)
      return test(node.column, distinct ? Operator::kIsNotNull : Operator::kIsNull);
    if (!distinct) return comparison(node);
    Predicate differs = STROM_TRY(comparison(node));
    Predicate is_null = STROM_TRY(test(node.column, Operator::kIsNull));
    return Predicate::any_of({std::move(differs), std::move(is_null)});
  }

  Result<Predicate> like(const ConditionNode& node) const {
    const NearestValue& nearest = values_[node.constants.front()];
    if (nearest.side == NearestValue::kNull) return Predicate::any_of({});
    const auto* pattern = nearest.value.get_if<std::string>();
    auto found = pattern != nullptr ? like_test(*pattern) : std::nullopt;
    if (found && found->first == Operator::kEqual) return comparison(node);
    if (found && node.op == Operator::kEqual)
      return test(node.column, found->first, {std::move(found->second)});
    return make_error(kQueryInvalid, "the condition has NOT LIKE, or a pattern with _ or an inner %");
  }

  // Returns the node's SQL for the column with this name.
  std::string sql_of(const ConditionNode& node, const std::string& name) const {
    using enum format::Operator;
    if (node.op == kStartsWith || node.op == kEndsWith || node.op == kContains) {
      const std::string_view function = node.op == kContains   ? "contains"
                                        : node.op == kEndsWith ? "ends_with"
                                                               : "starts_with";
      return fmt::format("{}({}, {})", function, name, condition_.constants[node.constants.front()].text);
    }
    constexpr std::pair<Operator, std::string_view> kSigns[] = {
        {kEqual, "="},   {kNotEqual, "<>"},       {kLess, "<"}, {kLessOrEqual, "<="},
        {kGreater, ">"}, {kGreaterOrEqual, ">="}, {kIn, "IN"},  {kNotIn, "NOT IN"}};
    const auto* known = std::ranges::find(kSigns, node.op, [](const auto& sign) { return sign.first; });
    STROM_CHECK(known != std::end(kSigns), "a condition has an operator without SQL");
    std::string_view sign = known->second;
    if (node.kind == ConditionNode::Kind::kLike) sign = node.op == kEqual ? "LIKE" : "NOT LIKE";
    if (node.kind == ConditionNode::Kind::kNullSafe)
      sign = node.op == kEqual ? "IS NOT DISTINCT FROM" : "IS DISTINCT FROM";
    std::vector<std::string_view> texts;
    texts.reserve(node.constants.size());
    for (const size_t index : node.constants) texts.emplace_back(condition_.constants[index].text);
    return fmt::format("{} {} ({})", name, sign, fmt::join(texts, ", "));
  }

  // A removal compares stored texts, so this lists those that pass, and those of the constants for rows that
  // are already deleted.
  Result<Predicate> converted_test(const ConditionNode& node, const model::LogicalType& type) const {
    const bool is_equality =
        node.kind != ConditionNode::Kind::kLike && (node.op == Operator::kEqual || node.op == Operator::kIn);
    if (purges_ && !is_equality)
      return make_error(kQueryInvalid, "PURGE can test the {} column {} only with = and IN", type.to_string(),
                        excerpt(column(node.column).name));
    const std::string name = quoted_name(sql_column_names(table_.schema.columns())[node.column]);
    std::string all_parameters = "true";
    for (const ConditionConstant& constant : condition_.constants)
      all_parameters += fmt::format(" OR ({}) IS NULL", constant.text);
    SqlResult result = STROM_TRY(context_.query(
        fmt::format("SELECT DISTINCT stored FROM (SELECT {} AS stored, {} AS converted FROM strom_scan({}) "
                    "AS strom_stored) WHERE {} AND ({}) LIMIT {}",
                    "strom_stored." + name, converted_sql(type, column(node.column), "strom_stored." + name),
                    string_literal(table_.path.to_string()), sql_of(node, "converted"), all_parameters,
                    kMaxConditionConstants + 1)));
    std::vector<format::Value> texts;
    while (const columnar::Batch batch = STROM_TRY(result.rows())) {
      for (int64_t row = 0; row < batch->num_rows(); ++row)
        texts.push_back(columnar::value_at(*batch->column(0), row));
    }
    if (texts.size() > kMaxConditionConstants || column(node.column).type.is_nested())
      return make_error(kQueryInvalid, "the condition matches an array, or more than {} values of {}",
                        kMaxConditionConstants, excerpt(column(node.column).name));
    for (const size_t index : node.constants) {
      const auto* text = is_equality ? values_[index].value.get_if<std::string>() : nullptr;
      const Result<std::string> canonical = text != nullptr ? pgwire::canonical_text(type, *text) : Error{};
      if (!canonical.ok()) continue;
      // The condition matches no row, but the removal would find the padded text.
      if (type.kind == model::LogicalType::Kind::kChar && *canonical != *text)
        return make_error(kQueryInvalid,
                          "column {} is compared without its trailing blanks; remove them from '{}'",
                          excerpt(column(node.column).name), excerpt(*text));
      const auto stored = pgwire::stored_texts(type, *canonical);
      std::ranges::move(stored.value_or(std::vector{*canonical}), std::back_inserter(texts));
      if (purges_ && !stored)
        context_.catalog().warn(
            fmt::format("PURGE finds the rows that were deleted earlier only by the exact text of {}; list "
                        "each spelling that they had",
                        excerpt(column(node.column).name)));
    }
    std::vector<Predicate> parts;
    if (std::erase(texts, format::Value()) > 0)
      parts.push_back(STROM_TRY(test(node.column, Operator::kIsNull)));
    if (!texts.empty()) parts.push_back(STROM_TRY(test(node.column, Operator::kIn, std::move(texts))));
    return Predicate::any_of(std::move(parts));
  }

  Result<Predicate> predicate_of(const ConditionNode& node) const {
    const bool has_value =
        !node.constants.empty() && (node.kind != ConditionNode::Kind::kNullSafe ||
                                    values_[node.constants.front()].side != NearestValue::kNull);
    if (const auto type = has_value ? converted_type(table_, column(node.column)) : nullptr) {
      context_.catalog().read_newest(table_.path, true);
      Result<Predicate> listed = converted_test(node, *type);
      context_.catalog().read_newest(table_.path, false);
      return listed;
    }
    if (node.kind == ConditionNode::Kind::kCompare) return comparison(node);
    if (node.kind == ConditionNode::Kind::kNullSafe) return null_safe_comparison(node);
    if (node.kind == ConditionNode::Kind::kLike) return like(node);
    std::vector<Predicate> parts;
    parts.reserve(node.parts.size());
    for (const ConditionNode& part : node.parts) parts.push_back(STROM_TRY(predicate_of(part)));
    return node.kind == ConditionNode::Kind::kAllOf ? Predicate::all_of(std::move(parts))
                                                    : Predicate::any_of(std::move(parts));
  }

  StatementContext& context_;
  const model::TableInfo& table_;
  RowCondition condition_;
  const bool purges_;
  std::vector<std::string> column_types_;  // as DuckDB names them
  bool utc_ = true;
  std::vector<NearestValue> values_;  // one for each constant
};

}  // namespace

std::string selection_query(const model::TableInfo& table, const ChangeStatement& change) {
  return fmt::format("SELECT * FROM strom.{}.{} AS {} WHERE ({})", quoted_name(table.path.database),
                     quoted_name(table.path.table), quoted_name(change.alias.value_or(table.path.table)),
                     change.condition.empty() ? "true" : change.condition);
}

Result<Predicate> exact_predicate(StatementContext& context, const model::TableInfo& table,
                                  const ChangeStatement& change) {
  RowCondition condition = STROM_TRY(parse_row_condition(
      change.condition, sql_column_names(table.schema.columns()), change.alias.value_or(table.path.table)));
  return PredicateBuilder(context, table, std::move(condition), change.purge).build();
}

}  // namespace strom::sql
