#include "pg/setting_rules.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "base/display_text.h"
#include "base/parse_integer.h"
#include "base/strings.h"

namespace strom::pg {

namespace {

using SettingKind = SettingRule::Kind;

// Most of these have no effect. They are here because drivers, poolers and tools set or read them.
constexpr SettingRule kSettingRules[] = {
    {"application_name", "", SettingKind::kText, {}, true},
    {"array_nulls", "on", SettingKind::kChoice, "on"},
    {"backslash_quote", "safe_encoding"},
    {"block_size", "8192", SettingKind::kFixed},
    {"bytea_output", "hex", SettingKind::kChoice, "hex"},
    {"check_function_bodies", "on", SettingKind::kBoolean},
    {"client_encoding", "UTF8", SettingKind::kEncoding, {}, true},
    {"client_min_messages", "notice", SettingKind::kChoice,
     "debug5, debug4, debug3, debug2, debug1, debug, log, info, notice, warning, error"},
    {"DateStyle", "ISO, MDY", SettingKind::kDateStyle, {}, true},
    {"default_table_access_method", "heap"},
    {"default_tablespace", ""},
    {"default_transaction_deferrable", "off", SettingKind::kBoolean},
    {"default_transaction_isolation", "read committed", SettingKind::kIsolation},
    {"default_transaction_read_only", "on", SettingKind::kAlwaysOn, {}, true},
    {"default_with_oids", "off", SettingKind::kChoice, "off"},
    {"enable_bitmapscan", "on", SettingKind::kBoolean},
    {"enable_hashjoin", "on", SettingKind::kBoolean},
    {"enable_indexscan", "on", SettingKind::kBoolean},
    {"enable_mergejoin", "on", SettingKind::kBoolean},
    {"enable_nestloop", "on", SettingKind::kBoolean},
    {"enable_seqscan", "on", SettingKind::kBoolean},
    {"escape_string_warning", "on", SettingKind::kBoolean},
    {"extra_float_digits", "1", SettingKind::kFloatDigits},
    {"geqo", "on", SettingKind::kBoolean},
    {"idle_in_transaction_session_timeout", "0", SettingKind::kDuration},
    {"idle_session_timeout", "0", SettingKind::kDuration},
    {"in_hot_standby", "off", SettingKind::kFixed, {}, true},
    {"integer_datetimes", "on", SettingKind::kFixed, {}, true},
    {"IntervalStyle", "postgres", SettingKind::kChoice, "postgres, iso_8601", true},
    {"is_superuser", "off", SettingKind::kFixed, {}, true},
    {"jit", "off", SettingKind::kBoolean},
    {"lc_collate", "C", SettingKind::kFixed},
    {"lc_ctype", "C", SettingKind::kFixed},
    {"lc_messages", "C"},
    {"lc_monetary", "C"},
    {"lc_numeric", "C"},
    {"lc_time", "C"},
    {"lock_timeout", "0", SettingKind::kDuration},
    {"max_connections", "", SettingKind::kFixed},
    {"max_identifier_length", "63", SettingKind::kFixed},
    {"max_index_keys", "32", SettingKind::kFixed},
    {"max_parallel_workers_per_gather", "2"},
    {"password_encryption", "scram-sha-256"},
    {"plan_cache_mode", "auto"},
    {"quote_all_identifiers", "off", SettingKind::kBoolean},
    {"role", "none"},
    {"row_security", "on", SettingKind::kBoolean},
    {"search_path", ""},
    {"server_encoding", "UTF8", SettingKind::kFixed, {}, true},
    {"server_version", "15.0", SettingKind::kFixed, {}, true},
    {"server_version_num", "150000", SettingKind::kFixed},
    {"session_authorization", "", SettingKind::kText, {}, true},
    {"standard_conforming_strings", "on", SettingKind::kChoice, "on", true},
    {"statement_timeout", "0", SettingKind::kDuration},
    {"strom.version", "", SettingKind::kFixed},
    {"synchronize_seqscans", "on", SettingKind::kBoolean},
    {"synchronous_commit", "on"},
    {"tcp_keepalives_count", "0"},
    {"tcp_keepalives_idle", "0"},
    {"tcp_keepalives_interval", "0"},
    {"tcp_user_timeout", "0"},
    {"TimeZone", "UTC", SettingKind::kText, {}, true},
    {"transaction_deferrable", "off", SettingKind::kBoolean},
    {"transaction_isolation", "read committed", SettingKind::kIsolation},
    {"transaction_read_only", "on", SettingKind::kAlwaysOn},
    {"transform_null_equals", "off", SettingKind::kChoice, "off"},
    {"work_mem", "4MB"},
    {"xmloption", "content"},
};

constexpr std::pair<std::string_view, int64_t> kDurationUnits[] = {
    {"d", 86'400'000}, {"h", 3'600'000}, {"min", 60'000}, {"s", 1000}, {"ms", 1}};

pgwire::Diagnostic invalid_setting(const SettingRule& rule, std::string_view value, std::string_view valid) {
  return diagnostic(sqlstate::kInvalidValue, R"(invalid value for parameter "{}": "{}"; valid values: {})",
                    rule.name, excerpt(value), valid);
}

Failure normalize_choice(const SettingRule& rule, std::string& value) {
  const std::optional<bool> flag = parse_setting_boolean(value);
  const std::string wanted = !flag ? to_lower(value) : *flag ? "on" : "off";
  if (std::ranges::count(split(rule.choices, ','), wanted) == 0)
    return invalid_setting(rule, value, rule.choices);
  value = wanted;
  return std::nullopt;
}

Failure normalize_duration(const SettingRule& rule, std::string& value) {
  const std::optional<Millis> duration = parse_setting_duration(value);
  if (!duration) return invalid_setting(rule, value, "0 to 2147483647 milliseconds, or a time such as '30s'");
  const int64_t millis = duration->count();
  const auto* unit =
      std::ranges::find_if(kDurationUnits, [millis](const auto& one) { return millis % one.second == 0; });
  value = millis == 0 ? "0" : fmt::format("{}{}", millis / unit->second, unit->first);
  return std::nullopt;
}

// SQL_ASCII asks for no conversion, which is what psql sends in the C locale.
Failure normalize_encoding(const SettingRule& rule, std::string& value) {
  std::string name = to_upper(value);
  std::erase_if(name, [](char c) { return (c < 'A' || c > 'Z') && (c < '0' || c > '9'); });
  if (name != "UTF8" && name != "UNICODE" && name != "SQLASCII")
    return invalid_setting(rule, value, "UTF8, SQL_ASCII");
  value = name == "SQLASCII" ? "SQL_ASCII" : "UTF8";
  return std::nullopt;
}

Failure normalize_date_style(const SettingRule& rule, std::string_view current, std::string& value) {
  std::string order(current.substr(current.rfind(' ') + 1));
  for (const std::string_view part : split(value, ',')) {
    const std::string word = to_upper(part);
    if (word == "MDY" || word == "US" || word.starts_with("NONEURO") || word == "DEFAULT") {
      order = "MDY";
    } else if (word == "DMY" || word.starts_with("EURO")) {
      order = "DMY";
    } else if (word == "YMD") {
      order = word;
    } else if (word != "ISO") {
      return invalid_setting(rule, value, "ISO, optionally with MDY, DMY or YMD");
    }
  }
  value = "ISO, " + order;
  return std::nullopt;
}

Failure normalize_isolation(const SettingRule& rule, std::string& value) {
  const std::string level = to_lower(value);
  if (level == "serializable")
    return diagnostic(sqlstate::kNotSupported,
                      "isolation level SERIALIZABLE is not supported; use REPEATABLE READ");
  if (level != "read committed" && level != "read uncommitted" && level != "repeatable read")
    return invalid_setting(rule, value, "read committed, read uncommitted, repeatable read");
  value = level == "repeatable read" ? level : rule.value;
  return std::nullopt;
}

}  // namespace

std::span<const SettingRule> setting_rules() { return kSettingRules; }

const SettingRule* find_setting_rule(std::string_view name) {
  const auto* found = std::ranges::find_if(
      kSettingRules, [name](const SettingRule& rule) { return equal_ignoring_case(rule.name, name); });
  return found == std::end(kSettingRules) ? nullptr : found;
}

Failure normalize_setting(const SettingRule& rule, std::string_view current, std::string& value) {
  switch (rule.kind) {
    case SettingKind::kText:
      break;
    case SettingKind::kBoolean:
    case SettingKind::kAlwaysOn: {
      const std::optional<bool> flag = parse_setting_boolean(value);
      if (!flag) return invalid_setting(rule, value, "on, off");
      value = *flag || rule.kind == SettingKind::kAlwaysOn ? "on" : "off";
      break;
    }
    case SettingKind::kChoice:
      return normalize_choice(rule, value);
    case SettingKind::kDuration:
      return normalize_duration(rule, value);
    case SettingKind::kFloatDigits: {
      const auto digits = parse_integer<int32_t>(trim(value, " +"), -15, 3);
      if (!digits) return invalid_setting(rule, value, "-15 to 3");
      value = std::to_string(*digits);
      break;
    }
    case SettingKind::kEncoding:
      return normalize_encoding(rule, value);
    case SettingKind::kDateStyle:
      return normalize_date_style(rule, current, value);
    case SettingKind::kIsolation:
      return normalize_isolation(rule, value);
    case SettingKind::kFixed:
      return diagnostic(sqlstate::kFixedSetting, R"(parameter "{}" cannot be changed)", rule.name);
  }
  return std::nullopt;
}

std::optional<bool> parse_setting_boolean(std::string_view text) {
  const std::string word = to_lower(trim(text));
  if (word.empty()) return std::nullopt;
  const auto abbreviates = [&word](std::string_view whole) { return whole.starts_with(word); };
  if (word == "on" || word == "1" || abbreviates("true") || abbreviates("yes")) return true;
  if (word == "off" || word == "0" || abbreviates("false") || abbreviates("no")) return false;
  return std::nullopt;
}

std::optional<Millis> parse_setting_duration(std::string_view text) {
  text = trim(text);
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return std::nullopt;
  const std::string_view name = trim(text.substr(static_cast<size_t>(end - text.data())));
  const auto* unit = std::ranges::find_if(
      kDurationUnits, [name](const auto& one) { return one.first == (name.empty() ? "ms" : name); });
  if (unit == std::end(kDurationUnits) && name != "us") return std::nullopt;
  const double millis = name == "us" ? number / 1000 : number * static_cast<double>(unit->second);
  if (!(millis >= 0 && millis <= INT32_MAX)) return std::nullopt;
  return Millis(std::llround(millis));
}

}  // namespace strom::pg
