// What a KeyPlan does in each execution.
#include <algorithm>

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
  for (size_t i = 0; i < statement.conditions.size(); ++i) {
    const model::DataType& type = table.schema.columns()[plan.compared[i]].type;
    bound.values.push_back(STROM_TRY(condition_values(statement.conditions[i], type, bindings)));
    // DuckDB compares tuples as structs, in which a null may equal a null.
    if (statement.conditions[i].in_tuple && bound.values.back().empty())
      return make_error(kDeclined, "a tuple has a null or a value out of range");
  }
  if (statement.limit) bound.limit = STROM_TRY(row_count(*statement.limit, bindings)).value_or(SIZE_MAX);
  if (statement.offset) bound.offset = STROM_TRY(row_count(*statement.offset, bindings)).value_or(0);
  size_t count = 1;
  size_t bytes = 0;  // of the longest key
  for (const size_t condition : plan.key_conditions) {
    count *= bound.values[condition].size();
    size_t longest = 0;
    for (const Value& value : bound.values[condition]) {
      if (const auto* text = value.get_if<std::string>()) longest = std::max(longest, text->size());
      if (const auto* binary = value.get_if<Buffer>()) longest = std::max(longest, binary->size());
    }
    bytes += longest;
    if (count > kMaxKeys || count * bytes > kMaxKeyRowBytes)
      return make_error(kDeclined, "the conditions name more than {} keys or {} bytes of keys", kMaxKeys,
                        kMaxKeyRowBytes);
  }
  bound.keys.resize(count);
  for (size_t i = 0; i < count; ++i) {
    size_t rest = i;
    for (const size_t condition : plan.key_conditions) {
      const std::vector<Value>& values = bound.values[condition];
      bound.keys[i].fields.push_back(values[rest % values.size()]);
      rest /= values.size();
    }
  }
  return bound;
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
      if (!satisfies(row.fields[plan.compared[i]], statement.conditions[i].kind, bound.values[i]))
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
