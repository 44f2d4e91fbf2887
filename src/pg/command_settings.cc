// The parsers of SET, RESET, SHOW and the SELECT statements that the listener answers.
#include <algorithm>

#include "base/parse_integer.h"
#include "base/strings.h"
#include "pg/command_parts.h"
#include "pg/setting_rules.h"
#include "pg/settings.h"
#include "pgwire/sqlstate.h"

namespace strom::pg {

using text::Lexeme;
using text::SqlCursor;

namespace {

// Drivers and poolers write E'...' only to escape backslashes and quotes, and COPY's users for a tab.
Result<std::string> take_string(SqlCursor& cursor) {
  const std::string_view literal = cursor.peek().text;
  if (cursor.peek().kind != Lexeme::Kind::kString || ascii_upper(literal.front()) != 'E')
    return cursor.string();
  std::string plain;
  for (size_t at = 2; at + 1 < literal.size(); ++at) {
    constexpr std::string_view kEscapes = R"(\'btnfr)";
    const size_t escape = literal[at] == '\\' ? kEscapes.find(literal[at + 1]) : 0;
    if (escape == std::string_view::npos)
      return cursor.unexpected(R"(a string without other escapes than \\, \', \b, \t, \n, \f and \r)");
    if (literal[at] == '\\' || literal[at] == '\'') ++at;
    plain += escape > 1 ? "\b\t\n\f\r"[escape - 2] : literal[at];
  }
  cursor.skip();
  return plain;
}

Result<std::string> take_setting_name(SqlCursor& cursor) {
  if (cursor.take("TIME ZONE")) return std::string("TimeZone");
  if (cursor.take("TRANSACTION ISOLATION LEVEL")) return std::string("transaction_isolation");
  if (cursor.take("SESSION AUTHORIZATION")) return std::string("session_authorization");
  std::string name = STROM_TRY(take_identifier(cursor));
  while (cursor.take(".")) name += "." + STROM_TRY(take_identifier(cursor));
  return name;
}

Result<std::string> take_setting_value(SqlCursor& cursor) {
  if (cursor.peek().is_name()) return take_identifier(cursor);
  if (cursor.peek().kind == Lexeme::Kind::kParameter)
    return cursor.unexpected("a constant (use set_config() for a parameter)");
  return *STROM_TRY(take_operand(cursor)).literal;
}

// Returns the hours east of Greenwich for the rest of INTERVAL '-08:00' HOUR TO MINUTE.
Result<std::string> take_zone_interval(SqlCursor& cursor) {
  const std::string interval = STROM_TRY(take_string(cursor));
  const std::vector<std::string_view> parts = split(trim(interval, " +-"), ':');
  const auto hours = parse_integer<int32_t>(parts.front(), 0, 24);
  const auto minutes = parse_integer<int32_t>(parts.size() == 2 ? parts.back() : "0", 0, 59);
  const bool in_hours = cursor.take("HOUR TO MINUTE") || cursor.take("HOUR");
  if (!hours || !minutes || parts.size() > 2 || (parts.size() == 1 && !in_hours))
    return make_error(pgwire::kNotSupported, "a time zone interval must have the form '-08:00'");
  return fmt::format("{}{}", interval.contains('-') ? "-" : "", *hours + *minutes / 60.0);
}

// These forms have neither TO nor an equals sign.
std::string_view take_keyword_setting(SqlCursor& cursor) {
  if (cursor.take("TIME ZONE")) return "TimeZone";
  if (cursor.take("SESSION AUTHORIZATION")) return "session_authorization";
  if (cursor.peek(1).is_any_of("to = .")) return "";
  if (cursor.take("NAMES")) return "client_encoding";
  if (cursor.take("SCHEMA")) return "search_path";
  return cursor.take("ROLE") ? "role" : "";
}

struct OwnFunction {
  std::string_view name;
  SelectItem::Kind kind;
  bool has_parentheses = true;
  size_t min_operands = 0;
  size_t max_operands = 0;
};

constexpr OwnFunction kOwnFunctions[] = {
    {"version", SelectItem::Kind::kVersion},
    {"current_database", SelectItem::Kind::kDatabase},
    {"current_catalog", SelectItem::Kind::kDatabase, false},
    {"current_user", SelectItem::Kind::kUser, false},
    {"session_user", SelectItem::Kind::kUser, false},
    {"pg_backend_pid", SelectItem::Kind::kProcessId},
    {"current_setting", SelectItem::Kind::kGetSetting, true, 1, 2},
    {"set_config", SelectItem::Kind::kSetSetting, true, 3, 3},
    {"pg_advisory_unlock_all", SelectItem::Kind::kUnlockAll},
};

std::optional<SelectItem> take_own_call(SqlCursor& cursor) {
  cursor.take("PG_CATALOG .");
  const auto* function = std::ranges::find_if(kOwnFunctions, [&cursor](const OwnFunction& one) {
    return equal_ignoring_case(cursor.peek().text, one.name);
  });
  if (function == std::end(kOwnFunctions)) return std::nullopt;
  cursor.skip();
  SelectItem item{.kind = function->kind, .column = std::string(function->name)};
  if (!function->has_parentheses) return item;
  if (!cursor.take("(")) return std::nullopt;
  while (!cursor.take(")")) {
    if (!item.operands.empty() && !cursor.take(",")) return std::nullopt;
    Result<Operand> operand = take_operand(cursor);
    if (!operand.ok()) return std::nullopt;
    item.operands.push_back(*std::move(operand));
    for (const std::string_view cast : {": : TEXT", ": : VARCHAR", ": : BOOLEAN", ": : BOOL"})
      cursor.take(cast);
  }
  const size_t count = item.operands.size();
  if (count < function->min_operands || count > function->max_operands) return std::nullopt;
  return item;
}

std::optional<SelectItem> take_own_item(SqlCursor& cursor) {
  std::optional<SelectItem> item;
  if (cursor.peek().kind != Lexeme::Kind::kNumber) {
    item = take_own_call(cursor);
  } else if (const Result<int32_t> number = cursor.integer(); number.ok()) {
    item = SelectItem{.column = "?column?", .operands = {{.literal = std::to_string(*number)}}};
  }
  if (!item || !cursor.take("AS")) return item;
  Result<std::string> alias = take_identifier(cursor);
  if (!alias.ok()) return std::nullopt;
  item->column = *std::move(alias);
  return item;
}

}  // namespace

Result<std::string> take_identifier(SqlCursor& cursor) {
  const Lexeme name = cursor.peek();
  if (!name.is_name() || name.unquoted().empty()) return cursor.unexpected("a name");
  cursor.skip();
  return name.kind == Lexeme::Kind::kWord ? to_lower(name.text) : name.unquoted();
}

Result<Operand> take_operand(SqlCursor& cursor) {
  const Lexeme first = cursor.peek();
  if (first.kind == Lexeme::Kind::kString) return Operand{.literal = STROM_TRY(take_string(cursor))};
  if (cursor.take("NULL")) return Operand{};
  if (cursor.take("TRUE") || cursor.take("FALSE")) return Operand{.literal = to_lower(first.text)};
  if (first.text.starts_with('$')) {
    const auto number = parse_integer<size_t>(first.text.substr(1), 1);
    if (!number) return cursor.unexpected("a parameter such as $1");
    cursor.skip();
    return Operand{.parameter = *number};
  }
  std::string number = !cursor.take("+") && cursor.take("-") ? "-" : "";
  if (cursor.peek().kind != Lexeme::Kind::kNumber) return cursor.unexpected("a value");
  number += cursor.peek().text;
  cursor.skip();
  return Operand{.literal = std::move(number)};
}

Status take_transaction_modes(SqlCursor& cursor, Command& command) {
  while (!cursor.at_end()) {
    if (cursor.take("ISOLATION LEVEL")) {
      std::string level;
      for (const std::string_view one :
           {"READ COMMITTED", "READ UNCOMMITTED", "REPEATABLE READ", "SERIALIZABLE"}) {
        if (level.empty() && cursor.take(one)) level = one;
      }
      if (level.empty()) return cursor.unexpected("an isolation level");
      if (const Failure refusal = normalize_setting(*find_setting_rule("transaction_isolation"), "", level))
        return Error{pgwire::kNotSupported, refusal->message};
      command.value = std::move(level);
    } else if (!cursor.take("READ ONLY") && !cursor.take("READ WRITE") && !cursor.take("DEFERRABLE") &&
               !cursor.take("NOT DEFERRABLE")) {
      return cursor.unexpected("ISOLATION LEVEL, READ ONLY, READ WRITE or DEFERRABLE");
    }
    cursor.take(",");
  }
  return {};
}

Status parse_set(SqlCursor& cursor, Command& command) {
  if (!cursor.next_is_any({"SESSION AUTHORIZATION", "SESSION CHARACTERISTICS"}) && cursor.peek(1).is_name())
    command.local = !cursor.take("SESSION") && cursor.take("LOCAL");
  if (cursor.next_is("TRANSACTION SNAPSHOT"))
    return make_error(pgwire::kNotSupported, "sessions cannot share a snapshot; read with one connection");
  if (const bool lasts = cursor.take("SESSION CHARACTERISTICS AS TRANSACTION");
      lasts || cursor.take("TRANSACTION")) {
    STROM_TRY(take_transaction_modes(cursor, command));
    command.name = lasts ? "default_transaction_isolation" : "transaction_isolation";
    if (!command.value) command.kind = Command::Kind::kNothing;
    return {};
  }
  if (cursor.take("CONSTRAINTS")) {
    command = {.kind = Command::Kind::kNothing, .tag = "SET CONSTRAINTS"};
    cursor.take_until({});
    return {};
  }
  command.name = take_keyword_setting(cursor);
  if (command.name == "TimeZone" && cursor.take("LOCAL")) return {};
  if (command.name == "TimeZone" && cursor.take("INTERVAL")) {
    command.value = STROM_TRY(take_zone_interval(cursor));
    return {};
  }
  if (command.name.empty()) {
    command.name = STROM_TRY(take_setting_name(cursor));
    if (!cursor.take("TO") && !cursor.take("=")) return cursor.unexpected("TO or '='");
  }
  if (cursor.take("DEFAULT")) return {};
  const bool lists_names = equal_ignoring_case(command.name, "search_path");
  command.value.emplace();
  for (bool first = true; first || cursor.take(","); first = false) {
    const std::string value = STROM_TRY(take_setting_value(cursor));
    command.value->append(first ? "" : ", ").append(lists_names ? quote_if_needed(value) : value);
  }
  return {};
}

Status parse_reset(SqlCursor& cursor, Command& command) {
  if (cursor.take("ALL")) {
    command.kind = Command::Kind::kResetAll;
    return {};
  }
  command.name = STROM_TRY(take_setting_name(cursor));
  return {};
}

Status parse_show(SqlCursor& cursor, Command& command) {
  if (cursor.next_is_any({"TABLES", "ALL TABLES", "DATABASES", "SCHEMAS", "CREATE"})) {
    command.kind = Command::Kind::kQuery;
  } else if (cursor.take("ALL")) {
    command.kind = Command::Kind::kShowAll;
  } else {
    command.name = STROM_TRY(take_setting_name(cursor));
  }
  return {};
}

Status parse_select(SqlCursor& cursor, Command& command) {
  std::vector<SelectItem> items;
  do {
    std::optional<SelectItem> item = take_own_item(cursor);
    if (!item) return {};
    items.push_back(*std::move(item));
  } while (cursor.take(","));
  if (!cursor.at_end()) return {};
  command.kind = Command::Kind::kSelect;
  command.items = std::move(items);
  return {};
}

}  // namespace strom::pg
