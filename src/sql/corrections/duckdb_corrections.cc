#include "sql/corrections/duckdb_corrections.h"

#include <algorithm>

#include "base/strings.h"
#include "sql/corrections/exact_results.h"
#include "sql/corrections/interval_operators.h"
#include "sql/corrections/json_on_bytes.h"
#include "sql/duckdb_scalar.h"
#include "sql/query_errors.h"
#include "text/sql_cursor.h"

namespace strom::sql {

namespace {

constexpr std::string_view kDisabledOptimizers = "disabled_optimizers";
constexpr std::string_view kMergingOptimizers =
    "common_subexpressions,common_aggregate,common_subplan,duplicate_groups";

// A setting that changes the meaning of a query which has one of these words or symbols.
struct MeaningSetting {
  std::string_view name;
  std::string_view standard;
  std::string_view words;
};

constexpr std::string_view kOrderingWords = "order list_sort array_sort list_reverse_sort list_grade_up";
constexpr MeaningSetting kMeaningSettings[] = {
    {"default_order", "ASC", kOrderingWords},
    {"default_null_order", "NULLS_LAST", kOrderingWords},
    {"default_collation", "",
     "= < > in like between when order group distinct union except intersect join "
     "partition min max least greatest nullif"},
    {"integer_division", "false", "/"},
    {"ieee_floating_point_ops", "true", "/ %"},
    {"error_on_division_by_zero", "true", "/ %"},
    {"regex_match_operator_semantics", "partial", "~"},
    {"Calendar", "gregorian", "select from"},
};

bool is_interval_string(const text::Lexeme& string) {
  return string.kind == text::Lexeme::Kind::kString && !string.open && is_interval_text(string.unquoted());
}

Status set_disabled_optimizers(duckdb_v2_connection_handle connection, std::string_view names) {
  const duckdb_v2_str name = duckdb_text(kDisabledOptimizers);
  const duckdb_v2_str value = duckdb_text(names);
  duckdb_v2_config_handle config = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_config, connection, &config));
  return STROM_DUCKDB_CALL(config_set_option_text, config, &name, &value, DUCKDB_V2_SETTING_SCOPE_GLOBAL);
}

}  // namespace

Status register_corrections(duckdb_v2_connection_handle connection) {
  STROM_TRY(register_interval_operators(connection));
  STROM_TRY(register_value_check(connection));
  return refuse_json_on_bytes(connection);
}

// It starts with a number that is not the year of a date, and has a unit or a colon.
bool is_interval_text(std::string_view text) {
  text = trim(text, " \t\n@+-");
  const size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  return digits > 0 && !text.substr(digits).starts_with('-') && std::ranges::any_of(text, [](char c) {
           return c == ':' || (ascii_lower(c) >= 'a' && ascii_lower(c) <= 'z');
         });
}

size_t count_intervals(std::string_view sql) {
  // A string beside the word, as in INTERVAL '1 day' or '1 day'::INTERVAL, is the same constant.
  size_t words = 0;
  size_t strings = 0;
  text::Lexeme last;
  for (text::Lexeme next = text::take_lexeme(sql); next.kind != text::Lexeme::Kind::kEnd;
       next = text::take_lexeme(sql)) {
    const bool is_word = next.is_any_of("interval") ||
                         (next.kind == text::Lexeme::Kind::kWord && to_lower(next.text).starts_with("to_") &&
                          ascii_lower(next.text.back()) == 's');
    if (is_word && !is_interval_string(last)) ++words;
    if (is_interval_string(next) && !last.is_any_of("interval")) ++strings;
    if (!next.is_any_of(": as")) last = next;
  }
  return words + strings;
}

Status ExpressionMerging::suspend(duckdb_v2_connection_handle connection) {
  duckdb_v2_config_handle config = nullptr;
  STROM_TRY(STROM_DUCKDB_CALL(connection_get_config, connection, &config));
  if (!disabled_before_) disabled_before_ = STROM_TRY(setting_text(config, kDisabledOptimizers));
  return set_disabled_optimizers(connection, fmt::format("{},{}", kMergingOptimizers, *disabled_before_));
}

Status ExpressionMerging::resume(duckdb_v2_connection_handle connection) {
  if (disabled_before_) STROM_TRY(set_disabled_optimizers(connection, *disabled_before_));
  disabled_before_.reset();
  return {};
}

Status check_view_settings(duckdb_v2_context_handle context, std::string_view query) {
  for (const MeaningSetting& setting : kMeaningSettings) {
    const std::string value = STROM_TRY(setting_text(context, setting.name));
    if (equal_ignoring_case(value, setting.standard) || equal_ignoring_case(value, "ASCENDING")) continue;
    for (std::string_view rest = query; !rest.empty();) {
      if (!text::take_lexeme(rest).is_any_of(setting.words)) continue;
      return make_error(kQueryInvalid, "the setting {} of this session would change its result; run RESET {}",
                        setting.name, setting.name);
    }
  }
  return {};
}

}  // namespace strom::sql
