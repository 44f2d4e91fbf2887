// What a KeyPlan does in each execution.
#include <algorithm>
#include <map>
#include <set>

#include "pgwire/logical_values.h"
#include "serve/keys/logical_columns.h"
#include "serve/keys/plan.h"
#include "serve/keys/sql_values.h"

namespace strom::serve {

using format::RowValue;
using format::Value;

namespace {

bool satisfies(const Value& value, KeyCondition::Kind kind, const std::vector<Value>& sorted) {
  if (kind == KeyCondition::Kind::kIsNull) return value.is_null();
  if (value.is_null()) return false;
  return kind == KeyCondition::Kind::kIsNotNull ||
         std::ranges::binary_search(
             sorted, value, [](const Value& a, const Value& b) { return format::sql_order(a, b) < 0; });
}

void sort_rows(const KeyStatement& statement, const KeyPlan& plan, std::vector<RowValue>& rows) {
  std::ranges::sort(rows, [&](const RowValue& left, const RowValue& right) {
    for (size_t i = 0; i < plan.ordered.size(); ++i) {
      const Value& a = left.fields[plan.ordered[i]];
      const Value& b = right.fields[plan.ordered[i]];
      if (a.is_null() != b.is_null()) return a.is_null() == statement.order[i].nulls_first;
      if (a.is_null()) continue;
      if (const auto order = format::sql_order(a, b); order != 0)
        return (order < 0) != statement.order[i].descending;
    }
    return false;
  });
}

size_t parameter_value_bytes(const Value& value) {
  size_t bytes = sizeof(Value);
  if (const auto* text = value.get_if<std::string>()) bytes += text->size();
  if (const auto* binary = value.get_if<Buffer>()) bytes += binary->size();
  if (const auto* array = value.get_if<format::ArrayValue>()) {
    for (const Value& element : array->elements) bytes += parameter_value_bytes(element);
  }
  return bytes;
}

// Each use of a parameter copies its value, so a small request could otherwise exhaust the server's memory.
Status count_parameter_bytes(const std::vector<KeyOperand>& operands, const KeyBindings& bindings,
                             size_t& bytes) {
  for (const KeyOperand& operand : operands) {
    STROM_TRY(count_parameter_bytes(operand.elements, bindings, bytes));
    if (operand.parameter > 0)
      bytes += parameter_value_bytes(bindings.parameters[operand.parameter - 1].value);
    if (bytes > kMaxKeyRowBytes)
      return make_error(kDeclined, "the conditions use more than {} bytes of parameters", kMaxKeyRowBytes);
  }
  return {};
}

void sort_distinct(std::vector<Value>& values) {
  std::ranges::sort(values, [](const Value& a, const Value& b) { return format::sql_order(a, b) < 0; });
  values.erase(std::unique(values.begin(), values.end()), values.end());
}

// Replaces the canonical texts by their comparison_text(), and returns the texts to look up for them.
std::vector<Value> take_logical_keys(const model::LogicalType& type, const KeyPlan& plan, bool is_key,
                                     std::vector<Value>& values) {
  std::vector<Value> keys;
  for (Value& value : values) {
    const std::string& text = value.get<std::string>();
    std::string compared = comparison_text(type, text);
    const std::string& own = plan.access == KeyPlan::Access::kIndex ? compared : text;
    if (is_key && keys.size() <= kMaxKeys)
      std::ranges::move(pgwire::stored_texts(type, text).value_or(std::vector{own}),
                        std::back_inserter(keys));
    value = std::move(compared);
  }
  sort_distinct(values);
  sort_distinct(keys);
  return keys;
}

// `parts` has the values of each column of a key.
Result<std::vector<RowValue>> all_keys(const std::vector<const std::vector<Value>*>& parts) {
  size_t count = 1;
  size_t bytes = 0;  // of the longest key
  for (const std::vector<Value>* values : parts) {
    count *= values->size();
    size_t longest = 0;
    for (const Value& value : *values) {
      if (const auto* text = value.get_if<std::string>()) longest = std::max(longest, text->size());
      if (const auto* binary = value.get_if<Buffer>()) longest = std::max(longest, binary->size());
    }
    bytes += longest;
    if (count > kMaxKeys || count * bytes > kMaxKeyRowBytes)
      return make_error(kDeclined, "the conditions name more than {} keys or {} bytes of keys", kMaxKeys,
                        kMaxKeyRowBytes);
  }
  std::vector<RowValue> keys(count);
  for (size_t i = 0; i < count; ++i) {
    size_t rest = i;
    for (const std::vector<Value>* values : parts) {
      keys[i].fields.push_back((*values)[rest % values->size()]);
      rest /= values->size();
    }
  }
  return keys;
}

}  // namespace

Result<BoundKeyPlan> bind_keys(const KeyStatement& statement, const KeyPlan& plan,
                               const model::TableInfo& table, const KeyBindings& bindings) {
  if (bindings.parameters.size() != statement.parameters) {
    return make_error(kDeclined, "expected {} parameters, found {}", statement.parameters,
                      bindings.parameters.size());
  }
  size_t parameter_bytes = 0;
  for (const KeyCondition& condition : statement.conditions)
    STROM_TRY(count_parameter_bytes(condition.operands, bindings, parameter_bytes));
  BoundKeyPlan bound;
  bound.values.reserve(statement.conditions.size());
  const bool is_by_key = plan.access == KeyPlan::Access::kPrimaryKey;
  bool may_miss = false;
  std::map<size_t, std::vector<Value>> looked_up;  // by the conditions on logical types
  for (size_t i = 0; i < statement.conditions.size(); ++i) {
    const model::DataType& type = table.schema.columns()[plan.compared[i]].type;
    const bool is_key = std::ranges::count(plan.key_conditions, i) > 0;
    const bool takes_uuid = is_by_key && is_key && bindings.context.dialect == SqlDialect::kPostgres;
    bound.values.push_back(STROM_TRY(condition_values(
        statement.conditions[i], type, bindings, plan.logical[i].get(), takes_uuid ? &may_miss : nullptr)));
    if (plan.logical[i] != nullptr)
      looked_up[i] = take_logical_keys(*plan.logical[i], plan, is_key, bound.values.back());
    // DuckDB compares tuples as structs, in which a null may equal a null.
    if (statement.conditions[i].in_tuple && bound.values.back().empty())
      return make_error(kDeclined, "a tuple has a null or a value out of range");
  }
  if (statement.limit) bound.limit = STROM_TRY(row_count(*statement.limit, bindings)).value_or(SIZE_MAX);
  if (statement.offset) bound.offset = STROM_TRY(row_count(*statement.offset, bindings)).value_or(0);
  std::vector<const std::vector<Value>*> parts;
  parts.reserve(plan.key_conditions.size());
  size_t wanted = 1;
  for (const size_t condition : plan.key_conditions) {
    parts.push_back(plan.logical[condition] != nullptr ? &looked_up[condition] : &bound.values[condition]);
    wanted *= bound.values[condition].size();
    may_miss = may_miss || (is_by_key && !has_one_key(plan.logical[condition].get()));
  }
  bound.keys = STROM_TRY(all_keys(parts));
  if (may_miss) bound.least_rows = wanted;
  return bound;
}

bool has_repeated_key(const KeyPlan& plan, const std::vector<RowValue>& rows) {
  std::set<std::vector<std::string>> keys;
  for (const RowValue& row : rows) {
    std::vector<std::string> key;
    key.reserve(plan.key_conditions.size());
    for (const size_t condition : plan.key_conditions) {
      const Value& value = row.fields[plan.compared[condition]];
      const model::LogicalTypePtr& type = plan.logical[condition];
      key.push_back(type != nullptr ? comparison_text(*type, value.get<std::string>())
                                    : format::debug_text(value));
    }
    keys.insert(std::move(key));
  }
  return keys.size() < rows.size();
}

Status finish_rows(const KeyStatement& statement, const KeyPlan& plan, const model::TableInfo& table,
                   const BoundKeyPlan& bound, std::vector<RowValue>& rows) {
  const std::vector<model::Column>& columns = table.schema.columns();
  for (RowValue& row : rows) {
    for (const size_t column : plan.used) {
      if (!to_sql_value(row.fields[column], columns[column].type))
        return make_error(kDeclined, "a row has a value in {} that SQL may not accept", columns[column].name);
    }
  }
  std::erase_if(rows, [&](const RowValue& row) {
    for (size_t i = 0; i < plan.compared.size(); ++i) {
      const Value& value = row.fields[plan.compared[i]];
      const KeyCondition::Kind kind = statement.conditions[i].kind;
      if (plan.logical[i] == nullptr || value.is_null()
              ? !satisfies(value, kind, bound.values[i])
              : !satisfies(comparison_text(*plan.logical[i], value.get<std::string>()), kind,
                           bound.values[i]))
        return true;
    }
    return false;
  });
  if (!plan.ordered.empty()) sort_rows(statement, plan, rows);
  rows.erase(rows.begin(), rows.begin() + static_cast<ptrdiff_t>(std::min(bound.offset, rows.size())));
  rows.resize(std::min(bound.limit, rows.size()));
  for (RowValue& row : rows) {
    std::vector<Value> fields;
    fields.reserve(plan.outputs.size());
    for (const size_t column : plan.outputs) {
      if (column == KeyPlan::kOne) {
        fields.emplace_back(int32_t{1});
      } else {
        fields.push_back(plan.repeats_output ? Value(row.fields[column]) : std::move(row.fields[column]));
      }
    }
    row.fields = std::move(fields);
  }
  return {};
}

}  // namespace strom::serve
