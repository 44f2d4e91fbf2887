// The functions and operators of logical.h.
#include <algorithm>

#include "pgwire/logical_values.h"
#include "sql/postgres/logical.h"
#include "sql/postgres/tokens.h"

namespace strom::sql::postgres {

namespace {

using Logical = model::LogicalType::Kind;

bool is_kind(const Expr& value, Logical kind) {
  return value.type.logical != nullptr && value.type.logical->kind == kind && !value.type.is_list();
}

// An aggregate with DISTINCT cannot sort by anything but its argument, so equal neighbors are removed
// afterwards.
Expr distinct_list(Typing& typing, Call call) {
  const Expr value = call.arguments.front();
  call.is_distinct = false;
  const std::string sorted = " ORDER BY " + value_key(typing, value, KeyUse::kSorting);
  if (call.order.empty()) call.order = sorted;
  // The key of an array has new names each time.
  if (!call.order.starts_with(sorted) && !(value.type.is_list() && call.order.contains(value.sql)))
    return typing.fail("42P10", "an aggregate with DISTINCT can be sorted only by its argument");
  const auto key = [&](std::string sql) {
    return value_key(typing, expr(std::move(sql), value.type), KeyUse::kEquality);
  };
  return expr(
      fmt::format("list_transform([{}], lambda strom_all: list_filter(strom_all, lambda strom_one, strom_at: "
                  "strom_at = 1 OR {} IS DISTINCT FROM {}))[1]",
                  call.aggregate("array_agg", value.sql), key("strom_one"), key("strom_all[strom_at - 1]")),
      value.type.array());
}

Expr distinct_aggregate(Typing& typing, const Call& call) {
  Expr list = distinct_list(typing, call);
  if (call.name == "array_agg") return list;
  if (call.name == "string_agg") {
    const std::string texts =
        typing.transform(list, [&](const Expr& item) { return typing.cast_text(item); });
    return expr(fmt::format("list_aggregate({}, 'string_agg', coalesce({}, ''))", texts,
                            typing.convert(call.arguments[1], oid::kText).sql),
                oid::kText);
  }
  const std::string texts = typing.transform(
      list, [&](const Expr& item) { return fmt::format("coalesce({}, 'null')", typing.json_text(item)); });
  return typing.convert(expr(fmt::format("('[' || array_to_string({}, ', ') || ']')", texts), oid::kJson),
                        call.name == "json_agg" ? oid::kJson : oid::kJsonb);
}

// Takes a function of arrays and elements whose result has neither, and applies it to their keys.
std::optional<Expr> on_keys(Typing& typing, Call call) {
  const SqlType& first = call.arguments.front().type;
  const SqlType& second = call.arguments.back().type;
  const auto element = [](const SqlType& type) { return type.is_list() ? type.element() : type; };
  std::optional<SqlType> common = common_type(element(first), element(second));
  if (!common || common->logical == nullptr) return std::nullopt;
  // A constant may widen the type, and both sides need the same key.
  for (int round = 0; round < 2; ++round) {
    for (size_t i = 0; i < call.arguments.size(); ++i) {
      Expr& argument = call.arguments[i];
      argument =
          typing.convert(argument, i == 1 && call.name == "array_position" ? *common : common->array());
    }
    common = common_type(element(first), element(second)).value_or(*common);
  }
  for (Expr& argument : call.arguments)
    argument = expr(value_key(typing, argument, KeyUse::kEquality), argument.type.without_logical());
  return apply_rules(typing, call);
}

std::optional<Expr> collated_function(Typing& typing, const Call& call) {
  const Expr& first = call.arguments.front();
  if (lists_word("strpos instr", call.name) && call.arguments.size() == 2) {
    const Expr& part = call.arguments[1];
    // The function of citext takes no other text.
    const bool is_text = part.type.is_text() && part.type.logical == nullptr && !part.is_parameter;
    const model::Fold fold = fold_of_match(is_text ? without_citext(first) : first, part);
    if (fold == model::Fold::kNone) return std::nullopt;
    return expr(fmt::format("CAST(strpos({}, {}) AS INTEGER)", folded_sql(typing.settle(first), fold),
                            folded_sql(typing.convert(part, oid::kText), fold)),
                oid::kInt4);
  }
  if (fold_of(first.type) == model::Fold::kNone) return std::nullopt;
  const bool is_citext = !model::Collation::named(first.type.logical->collation).is_inherited;
  if (call.name.starts_with("regexp_") ||
      (is_citext && lists_word("replace split_part translate", call.name)))
    typing.warn(fmt::format("unlike in the source, {} does not ignore the case of {}", call.name,
                            first.type.logical->to_string()));
  return std::nullopt;
}

// The functions take only the type of their argument, which is still evaluated because it may aggregate.
Expr enum_function(const std::string& name, const Expr& value) {
  const std::string labels = cast_sql(list_literal(value.type.logical->source_labels()), "VARCHAR[]");
  const std::string all = fmt::format("if({0} IS NULL, {1}, {1})", value.sql, labels);
  if (name == "enum_range") return expr(all, value.type.array());
  return expr(fmt::format("({})[{}]", all, name == "enum_first" ? 1 : -1), value.type);
}

// Without the source's types, a result keeps the type that text would give it.
Expr jsonb_operator(Typing& typing, const std::string& name, const Expr& left, const Expr& right) {
  const SqlType& own = is_kind(left, Logical::kJsonb) ? left.type : right.type;
  const auto is_json = [&own](const Expr& value) {
    return value.type.is_json() || is_kind(value, Logical::kJsonb) || value.parameter != 0 ||
           (value.type.is_unknown() && value.literal && value.literal->find_first_of("{[") == 0 &&
            pgwire::canonical_text(*own.logical, *value.literal).ok());
  };
  if (name == "||" && !own.shows_source &&
      !(is_json(left) && is_json(right) && left.parameter + right.parameter == 0))
    return apply_operator(typing, name, stored_text(left), stored_text(right));
  Expr result = apply_operator(typing, name, typed(typing, left), typed(typing, right));
  if (own.shows_source || result.type.oid != oid::kJsonb) return result;
  if (name == "||" || name == "#>" ||
      (name == "->" && (!right.type.is_integer() || left.type.oid == oid::kJson))) {
    result.type = SqlType::of(name == "||" ? oid::kText : oid::kJson);
    result.type.logical = own.logical;
  }
  return result;
}

}  // namespace

std::optional<Expr> keyed_function(Typing& typing, const Call& call) {
  if (call.arguments.empty()) return std::nullopt;
  const std::string& name = call.name;
  const Expr& first = call.arguments.front();
  const size_t count = call.arguments.size();
  if (name == "count" && call.is_distinct && count == 1 && has_key(first, KeyUse::kEquality))
    return expr(call.aggregate(name, value_key(typing, first, KeyUse::kEquality)), oid::kInt8);
  const bool is_keyed = first.form != Expr::Form::kRow &&
                        (has_key(first, KeyUse::kEquality) || has_key(first, KeyUse::kSorting));
  if (call.is_distinct && is_keyed &&
      (name == "string_agg" ? count == 2 : count == 1 && lists_word("array_agg json_agg jsonb_agg", name)))
    return distinct_aggregate(typing, call);
  // An array's element or a part of a text is the second argument.
  const Expr& logical = first.type.logical == nullptr && count > 1 ? call.arguments[1] : first;
  if (logical.type.logical == nullptr) return std::nullopt;
  if (lists_word("min max", name) && count == 1) {
    if (!has_key(first, KeyUse::kComparison)) return expr(call.aggregate(name, first.sql), first.type);
    const std::string key = value_key(typing, first, KeyUse::kComparison);
    return expr(call.aggregate("arg_" + name, fmt::format("{}, {}", first.sql, key)), first.type);
  }
  if (lists_word("enum_range enum_first enum_last", name) && count == 1 && is_kind(first, Logical::kEnum))
    return enum_function(name, first);
  if (name == "array_position" && count == 2) return on_keys(typing, call);
  if (lists_word("array_remove array_replace", name) && has_key(logical, KeyUse::kEquality))
    typing.warn(fmt::format("unlike in the source, {} compares {} by its text", name,
                            logical.type.logical->to_string()));
  return collated_function(typing, call);
}

bool keeps_logical_types(const Call& call) {
  const std::string& name = call.name;
  return lists_word(
             "coalesce greatest least nullif any_value first_value last_value nth_value lag lead count "
             "grouping "
             "num_nulls num_nonnulls pg_typeof unnest generate_subscripts cardinality concat concat_ws "
             "format",
             name) ||
         lists_word("to_json to_jsonb json_agg jsonb_agg json_object_agg jsonb_object_agg", name) ||
         name.starts_with("array_") || name.contains("_build_") || name.contains("_extract_path");
}

Expr logical_operator(Typing& typing, const std::string& name, Expr left, Expr right) {
  const std::vector<Expr> operands{left, right};
  if (left.type.is_list() || right.type.is_list()) {
    std::optional<Expr> result;
    if (lists_word("@> <@ &&", name)) result = on_keys(typing, {name, operands});
    if (name == "||" && !is_kind(left, Logical::kJsonb)) result = apply_rules(typing, {name, operands});
    if (result) return *std::move(result);
  }
  const bool matches_text = name.contains('~') || name == "^@";
  if (!matches_text && (is_kind(left, Logical::kJsonb) || is_kind(right, Logical::kJsonb)))
    return jsonb_operator(typing, name, left, right);
  if (fold_of_match(left, right) != model::Fold::kNone && lists_word("~ !~", name))
    return apply_operator(typing, name + "*", stored_text(std::move(left)), stored_text(std::move(right)));
  // Without a suitable operator in the source, the text's applies.
  const bool takes_text =
      name == "||" || matches_text || (is_kind(left, Logical::kJson) && !left.type.shows_source);
  const auto operand = [&](Expr value) {
    return takes_text && !is_kind(value, Logical::kChar) ? stored_text(std::move(value))
                                                         : typed(typing, std::move(value));
  };
  return with_collation_of(operands,
                           apply_operator(typing, name, operand(std::move(left)), operand(std::move(right))));
}

}  // namespace strom::sql::postgres
