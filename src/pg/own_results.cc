#include "pg/own_results.h"

#include "base/display_text.h"
#include "pg/setting_rules.h"

namespace strom::pg {

namespace {

constexpr pgwire::Oid kVoidType = 2278;

pgwire::Field field_of_item(const SelectItem& item) {
  using enum SelectItem::Kind;
  if (item.kind == kUnlockAll) return {.name = item.column, .type = kVoidType, .size = 4};
  const bool is_integer = item.kind == kInteger || item.kind == kProcessId;
  const bool is_name = item.kind == kDatabase || item.kind == kUser;
  return pgwire::field_of(item.column, {is_integer ? pgwire::oid::kInt4
                                        : is_name  ? pgwire::oid::kName
                                                   : pgwire::oid::kText});
}

// The last operand of these two functions is a Boolean, and the others are text.
bool is_flag_operand(const SelectItem& item, size_t index) {
  return index == (item.kind == SelectItem::Kind::kGetSetting ? 1 : 2);
}

std::optional<std::string> operand_text(const Operand& operand, const Portal& portal) {
  if (operand.parameter == 0) return operand.literal;
  const size_t index = operand.parameter - 1;
  const std::optional<std::string>& value = portal.values[index];
  if (value && portal.statement->types[index] == pgwire::oid::kBool &&
      pgwire::is_binary(portal.value_formats, index)) {
    return *value == std::string_view("\0", 1) ? "false" : "true";
  }
  return value;
}

Failure call_setting_function(const SelectItem& item, const Portal& portal, Transaction& transaction,
                              format::Value& result) {
  const bool sets = item.kind == SelectItem::Kind::kSetSetting;
  const std::optional<std::string> name = operand_text(item.operands.front(), portal);
  if (!name) return sets ? Failure(diagnostic("22004", "SET requires parameter name")) : std::nullopt;
  const std::string flag_text =
      item.operands.size() > 1 ? operand_text(item.operands.back(), portal).value_or("false") : "false";
  const std::optional<bool> flag = parse_setting_boolean(flag_text);
  if (!flag) return diagnostic("22P02", R"(invalid input syntax for type boolean: "{}")", excerpt(flag_text));
  if (sets) {
    if (Failure failure = transaction.set(*name, operand_text(item.operands[1], portal), *flag))
      return failure;
  }
  std::optional<NamedValue> setting = transaction.settings()->find(*name);
  if (setting) result = std::move(setting->second);
  return setting || *flag ? std::nullopt : Failure(unknown_setting(*name));
}

Failure evaluate_item(const SelectItem& item, const Portal& portal, Transaction& transaction,
                      format::Value& result) {
  using enum SelectItem::Kind;
  if (item.kind == kGetSetting || item.kind == kSetSetting)
    return call_setting_function(item, portal, transaction, result);
  const SessionFacts& facts = transaction.settings()->facts();
  if (item.kind == kInteger) result = int64_t{std::stoi(*item.operands.front().literal)};
  if (item.kind == kProcessId) result = int64_t{facts.process_id};
  if (item.kind == kVersion) result = fmt::format("PostgreSQL 15.0 (Strom {})", facts.version);
  if (item.kind == kDatabase) result = facts.database;
  if (item.kind == kUser) result = facts.user;
  if (item.kind == kUnlockAll) result = std::string();
  return std::nullopt;
}

void write_own_row(Portal& portal, const std::vector<format::Value>& values) {
  std::string& out = portal.rows.back();
  pgwire::MessageWriter row(out, 'D');
  row.int16(static_cast<int16_t>(values.size()));
  for (size_t i = 0; i < values.size(); ++i) {
    const pgwire::Oid type = (*portal.fields)[i].type;
    pgwire::write_column(out, values[i], type == kVoidType ? pgwire::oid::kText : type,
                         pgwire::is_binary(portal.result_formats, i), {});
  }
}

}  // namespace

Failure describe_own_result(Statement& statement, const Settings& settings) {
  const Command& command = statement.command;
  std::vector<pgwire::Field> fields;
  std::vector<pgwire::Oid> types(statement.types.size());
  if (command.kind == Command::Kind::kShow) {
    const std::optional<NamedValue> setting = settings.find(command.name);
    if (!setting) return unknown_setting(command.name);
    fields.push_back(pgwire::field_of(setting->first, {}));
  }
  if (command.kind == Command::Kind::kShowAll) {
    for (const char* name : {"name", "setting", "description"}) fields.push_back(pgwire::field_of(name, {}));
  }
  for (const SelectItem& item : command.items) {
    fields.push_back(field_of_item(item));
    for (size_t i = 0; i < item.operands.size(); ++i) {
      const size_t number = item.operands[i].parameter;
      if (number > 0 && is_flag_operand(item, i)) types[number - 1] = pgwire::oid::kBool;
    }
  }
  statement.infer_types(types);
  if (!fields.empty())
    statement.fields = std::make_shared<const std::vector<pgwire::Field>>(std::move(fields));
  return std::nullopt;
}

Failure write_own_result(Portal& portal, Transaction& transaction) {
  const Command& command = portal.statement->command;
  if (Failure failure = portal.accept_fields(portal.statement->fields)) return failure;
  if (command.kind == Command::Kind::kShowAll) {
    for (const auto& [name, value] : transaction.settings()->all()) write_own_row(portal, {name, value, ""});
    return std::nullopt;
  }
  std::vector<format::Value> values;
  if (command.kind == Command::Kind::kShow) {
    std::optional<NamedValue> setting = transaction.settings()->find(command.name);
    if (!setting) return unknown_setting(command.name);
    values.emplace_back(std::move(setting->second));
  }
  for (const SelectItem& item : command.items) {
    if (Failure failure = evaluate_item(item, portal, transaction, values.emplace_back())) return failure;
  }
  write_own_row(portal, values);
  return std::nullopt;
}

}  // namespace strom::pg
