// The settings that a session knows, with their defaults and valid values. Pure. docs/reference/postgres.md
// says which have an effect.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "pg/failure.h"

namespace strom::pg {

struct SettingRule {
  enum class Kind : uint8_t {
    kText,
    kBoolean,
    kChoice,    // One of `choices`.
    kDuration,  // Milliseconds, or a number with a unit.
    kFloatDigits,
    kEncoding,
    kDateStyle,
    kIsolation,
    kAlwaysOn,  // A Boolean that may be set, but stays on.
    kFixed,
  };

  std::string_view name;
  std::string_view value;  // the default
  Kind kind = Kind::kText;
  std::string_view choices = {};  // separated by ", "
  bool reported = false;          // whether ParameterStatus announces it
};

std::span<const SettingRule> setting_rules();
// Ignores case. Returns null for an unknown name.
const SettingRule* find_setting_rule(std::string_view name);

// Replaces `value` with the form that SHOW prints. `current` is the setting's present value.
Failure normalize_setting(const SettingRule& rule, std::string_view current, std::string& value);

std::optional<bool> parse_setting_boolean(std::string_view text);
std::optional<Millis> parse_setting_duration(std::string_view text);

}  // namespace strom::pg
