#include "base/options.h"

#include <algorithm>

#include "base/data_dirs.h"
#include "base/options_defaults.h"
#include "base/options_dynamic.h"
#include "base/options_known.h"
#include "base/remote_dirs.h"

namespace strom {
namespace {

using option::Duration;
using enum OptionScope;

constexpr Constraint at_least(double min) { return {.min = min}; }
constexpr Constraint between(double min, double max) { return {.min = min, .max = max}; }
constexpr Constraint one_of(std::string_view words) { return {.one_of = words}; }

const OptionRow kRows[] = {
#define STROM_OPTION(name, key, type, default_text, scope, constraint, description) \
  {key, OptionValue(std::in_place_type<type>), default_text, scope, constraint, description},
#include "base/options_connections.inc"
// The order is that of option_names.inc.
#include "base/options.inc"
#include "base/options_stores.inc"
#undef STROM_OPTION
};

const OptionRow* find_row(std::string_view key) {
  const auto found = std::ranges::find(kRows, key, &OptionRow::key);
  return found == std::end(kRows) ? nullptr : found;
}

Error refuse(const OptionSetting& setting, std::string_view reason) {
  return make_error(ErrorCode::kInvalidConfig, "{}: invalid value '{}' for {}: {}", setting.origin,
                    is_secret_setting(setting.key, setting.value) ? "******" : setting.value, setting.key,
                    reason);
}

bool has_listener(const Listeners& listeners, std::string_view name) {
  return std::ranges::find(listeners, name, &Listener::name) != listeners.end();
}

std::string names_of(const Listeners& listeners) {
  std::string names;
  for (const Listener& listener : listeners) names += (names.empty() ? "" : ", ") + listener.name;
  return names;
}

}  // namespace

std::span<const OptionRow> option_rows() { return kRows; }

Result<OptionSetting> parse_option_override(std::string_view text) {
  const size_t equals = text.find('=');
  const std::string_view key = trim(text.substr(0, equals));
  // In `key:SECRET==`, the padding of a secret in base64 would pass for the separator.
  if (key.empty() || equals == std::string_view::npos ||
      (key.find_first_of(": ") != std::string_view::npos && is_secret_setting(key, key))) {
    return make_error(ErrorCode::kInvalidConfig, "-D: expected key=value, found '{}'", without_secret(text));
  }
  return OptionSetting{std::string(key), std::string(trim(text.substr(equals + 1))), "-D"};
}

Options::Options() : values_(option::kRowCount), set_(option::kRowCount) {
  for (size_t row = 0; row < option::kRowCount; ++row) {
    auto value = parse_option_value(kRows[row].default_text, kRows[row].kind, kRows[row].constraint);
    STROM_CHECK(value.ok(), "default of {}: {}", kRows[row].key, value.error().message);
    values_[row] = *std::move(value);
  }
  std::get<std::string>(values_[option::kRemoteDataDir.row]) = get(option::kDataDir) + "/remote.data";
}

Result<Options> Options::from_settings(std::span<const OptionSetting> settings) {
  Options options;
  for (const OptionSetting& setting : settings) STROM_TRY(options.apply(setting));
  STROM_TRY(options.finish());
  return options;
}

Result<Options> Options::altered(const Alterations& alterations) const {
  std::map<std::string, OptionSetting> settings = settings_;
  for (const auto& [key, value] : alterations) {
    settings.erase(key);
    if (value) settings.emplace(key, OptionSetting{key, *value, "dynamic configuration"});
  }
  std::vector<OptionSetting> all;
  for (const auto& [key, setting] : settings) all.push_back(setting);
  return from_settings(all);
}

Status Options::apply(const OptionSetting& setting) {
  // Of several spellings only the last one counts, also for those who read settings().
  const std::string_view key = current_option_key(setting.key);
  std::erase_if(settings_, [&](const auto& given) { return current_option_key(given.first) == key; });
  settings_.insert_or_assign(setting.key, setting);
  if (auto supported = check_supported(setting.key, setting.value); !supported) {
    return refuse(setting, supported.error().message);
  }
  const OptionRow* row = find_row(key);
  if (row == nullptr) {
    const bool seen = std::ranges::find(unknown_keys_, setting.key) != unknown_keys_.end();
    if (!seen && !is_unused_option(setting.key)) unknown_keys_.push_back(setting.key);
    return {};
  }
  const bool is_directory = key.starts_with("remote.data.dir") || key == "strom.backup.dir";
  if (is_directory && setting.value.contains('=') && is_secret_setting("", setting.value)) {
    return refuse(
        setting,
        "it contains credentials; expected a path or a URI such as "
        "abfss://CONTAINER@ACCOUNT.dfs.core.windows.net/PREFIX, with the login in the store's options");
  }
  if (is_directory && setting.value.contains(".dfs.core.") &&
      setting.value.find('@') < setting.value.find('/'))
    return refuse(setting, "it lacks the scheme abfss://, and would name a local directory");
  auto value = parse_option_value(setting.value, row->kind, row->constraint);
  if (!value) return refuse(setting, value.error().message);
  values_[row - kRows] = *std::move(value);
  set_[row - kRows] = true;
  return {};
}

bool Options::is_kafka_listener(std::string_view name) const {
  return get(option::kKafkaEnabled) &&
         std::ranges::count(split(get(option::kKafkaListenerNames), ','), name) > 0;
}

Status Options::finish_listeners() {
  Listeners& bound = std::get<Listeners>(values_[option::kBindListeners.row]);
  if (bound.empty()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "bind.listeners is empty; expected at least one NAME://host:port");
  }
  Listeners kafka;
  std::erase_if(bound, [&](const Listener& listener) {
    if (is_kafka_listener(listener.name)) kafka.push_back(listener);
    return is_kafka_listener(listener.name);
  });
  const size_t fluss_listeners = bound.size();
  bound.insert(bound.end(), kafka.begin(), kafka.end());
  if (fluss_listeners == 0) {
    return make_error(ErrorCode::kInvalidConfig,
                      "bind.listeners has only Kafka listeners; add one for Fluss clients and other servers, "
                      "such as FLUSS://localhost:9123");
  }
  if (get(option::kKafkaEnabled) && kafka.empty()) {
    const std::string_view name = split(get(option::kKafkaListenerNames), ',').front();
    if (name.empty())
      return make_error(ErrorCode::kInvalidConfig,
                        "kafka.listener.names must start with the name of a listener");
    const Listener by_default{std::string(name), {"localhost", 9092}};
    for (const Listener& listener : bound) {
      if (listener.address.port != by_default.address.port) continue;
      return make_error(
          ErrorCode::kInvalidConfig,
          "listener {0} has Kafka's port {1}, but is not a Kafka listener; give it another port, or add "
          "{2}://host:port to bind.listeners",
          listener.name, listener.address.port, name);
    }
    bound.push_back(by_default);
  }
  for (const Listener& listener : get(option::kAdvertisedListeners)) {
    if (has_listener(bound, listener.name)) continue;
    return make_error(ErrorCode::kInvalidConfig,
                      "advertised.listeners names {}, which is not in bind.listeners; valid values: {}",
                      listener.name, names_of(bound));
  }
  if (fluss_listeners == 1 && !is_set(option::kInternalListenerName))
    std::get<std::string>(values_[option::kInternalListenerName.row]) = bound.front().name;
  if (is_set(option::kInternalListenerName) && !has_listener(bound, get(option::kInternalListenerName))) {
    return make_error(ErrorCode::kInvalidConfig,
                      "internal.listener.name is {}, which is not in bind.listeners; valid values: {}",
                      get(option::kInternalListenerName), names_of(bound));
  }
  if (is_kafka_listener(get(option::kInternalListenerName))) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "internal.listener.name is {}, which is a Kafka listener; name one that speaks the Fluss protocol",
        get(option::kInternalListenerName));
  }
  return {};
}

// What several options must be together.
Status Options::finish() {
  for (const SwitchedDefault& switched : switched_defaults()) {
    const OptionRow* row = find_row(switched.key);
    STROM_CHECK(row != nullptr, "strom.defaults names the unknown option {}", switched.key);
    if (set_[row - kRows]) continue;
    values_[row - kRows] =
        parse_option_value(effective_default(*this, *row), row->kind, row->constraint).value();
  }
  // What there is only once lies in the first of them.
  std::get<std::string>(values_[option::kDataDir.row]) = STROM_TRY(data_dirs(*this)).front();
  const std::vector<RemoteDir> dirs = STROM_TRY(remote_dirs(*this));
  if (get(option::kRemoteDataDir).empty() || !is_set(option::kRemoteDataDir)) {
    std::get<std::string>(values_[option::kRemoteDataDir.row]) =
        dirs.empty() ? get(option::kDataDir) + "/remote.data" : dirs.front().path;
  }
  STROM_TRY(finish_listeners());
  if (get(option::kDiskWriteRecoverRatio) > get(option::kDiskWriteLimitRatio)) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "server.data-disk.write-recover-ratio is {}; expected at most server.data-disk.write-limit-ratio, {}",
        get(option::kDiskWriteRecoverRatio), get(option::kDiskWriteLimitRatio));
  }
  return {};
}

}  // namespace strom
