#include "cli/login/profiles.h"

#include <algorithm>
#include <array>

#include <fmt/ranges.h>

#include "base/options_value.h"

namespace strom::app {
namespace {

constexpr std::array<std::string_view, 10> kProfileKeys = {
    "server", "user",   "password", "password-file", "sasl-mechanism",
    "tls",    "tls-ca", "tls-cert", "tls-key",       "tls-key-password"};

bool is_profile_name(std::string_view name) {
  return !name.empty() && name.size() <= 64 && std::ranges::all_of(name, [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  });
}

// Quotes keep spaces at the ends. There are no escapes and no trailing comments: a password may have any
// character.
std::string_view profile_value(std::string_view text) {
  const bool quoted = text.size() >= 2 && text.front() == '"' && text.back() == '"';
  return quoted ? text.substr(1, text.size() - 2) : text;
}

// Returns what is wrong with the line, or an empty string.
std::string add_profile_line(std::string_view line, Profiles& profiles, Profile*& current) {
  if (line.starts_with('[')) {
    const std::string_view name = line.ends_with(']') ? trim(line.substr(1, line.size() - 2)) : "";
    if (!is_profile_name(name)) return "expected [name] with 1 to 64 letters, digits, '-', '_' or '.'";
    const auto [added, is_new] = profiles.try_emplace(std::string(name));
    current = &added->second;
    return is_new ? "" : fmt::format("duplicate profile {}", name);
  }
  const size_t equals = line.find('=');
  if (equals == std::string_view::npos) return "expected 'key = value' or [name]";
  if (current == nullptr) return "expected a [name] line before the first key, such as [default]";
  const std::string_view key = trim(line.substr(0, equals));
  const bool fluss_key = key.starts_with("client.security.") && is_profile_name(key);
  if (!fluss_key && std::ranges::find(kProfileKeys, key) == kProfileKeys.end())
    return fmt::format("unknown key; valid keys: {}, client.security.*", fmt::join(kProfileKeys, ", "));
  const bool is_new = current->emplace(key, profile_value(trim(line.substr(equals + 1)))).second;
  return is_new ? "" : fmt::format("duplicate key {}", key);
}

}  // namespace

Result<Profiles> parse_profiles(std::string_view text, std::string_view name) {
  if (text.size() > kMaxProfilesBytes)
    return make_error(ErrorCode::kInvalidConfig, "{} exceeds the limit of {} bytes", name, kMaxProfilesBytes);
  if (text.contains('\0'))
    return make_error(ErrorCode::kInvalidConfig, "{}: expected UTF-8 text, found UTF-16 or binary data",
                      name);
  if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
  Profiles profiles;
  Profile* current = nullptr;
  int number = 0;
  for (const std::string_view line : split(text, '\n')) {
    ++number;
    if (line.empty() || line.starts_with('#') || line.starts_with(';')) continue;
    const std::string problem = add_profile_line(line, profiles, current);
    if (!problem.empty()) return make_error(ErrorCode::kInvalidConfig, "{}:{}: {}", name, number, problem);
  }
  return profiles;
}

bool has_secrets(const Profiles& profiles) {
  for (const auto& [name, profile] : profiles) {
    for (const auto& [key, value] : profile) {
      if (key.ends_with("password") || key.ends_with("jaas.config")) return true;
    }
  }
  return false;
}

}  // namespace strom::app
