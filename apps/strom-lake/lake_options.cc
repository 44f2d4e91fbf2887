#include "lake_options.h"

#include "base/options.h"
#include "base/options_known.h"
#include "cli/commands.h"
#include "cli/file_access.h"

namespace strom::app {

void add_lake_options(CLI::App& command, LakeArguments& arguments) {
  command.add_option(
      "--config", arguments.config,
      "A server.yaml with the keys for the warehouse: datalake.* and its store's, such as s3.*.");
  add_repeated(command, "-D,--set", arguments.settings, "One such key, as key=value. Overrides --config.");
}

Result<model::Properties> load_lake_options(const LakeArguments& arguments) {
  std::vector<OptionSetting> settings;
  if (!arguments.config.empty()) settings = STROM_TRY(read_option_file(arguments.config));
  if (exposes_secrets(arguments.config))
    fmt::print(stderr, "warning: all local users can read the secrets in {}; run chmod o= on it\n",
               arguments.config);
  for (const std::string& text : arguments.settings)
    settings.push_back(STROM_TRY(parse_option_override(text)));
  model::Properties options;
  for (const OptionSetting& setting : settings) options.set(current_option_key(setting.key), setting.value);
  return options;
}

Result<process::CacheSettings> lake_cache_settings(const model::Properties& options) {
  std::vector<OptionSetting> settings;
  for (const auto& [key, value] : options) {
    if (key.starts_with("strom.lake.cache.")) settings.push_back({key, value, "--config or -D"});
  }
  const Options parsed = STROM_TRY(Options::from_settings(settings));
  if (parsed.unknown_keys().empty()) return process::CacheSettings::of(parsed);
  return make_error(ErrorCode::kInvalidConfig,
                    "unknown option {}; valid keys: strom.lake.cache.dir, strom.lake.cache.index-size, "
                    "strom.lake.cache.size, "
                    "strom.lake.cache.ttl",
                    parsed.unknown_keys().front());
}

Result<model::Properties> parse_piped_options(const process::Message& document) {
  if (!document.is_object() || !document.contains("options") || !document["options"].is_object()) {
    return make_error(ErrorCode::kInvalidConfig, "expected a JSON object with \"options\" on standard input");
  }
  model::Properties options;
  for (const auto& [key, value] : document["options"].items()) {
    if (!value.is_string()) return make_error(ErrorCode::kInvalidConfig, "option {} is not a string", key);
    options.set(key, value.get_ref<const std::string&>());
  }
  return options;
}

Result<model::TableInfo> piped_table(const process::Message& request) {
  const auto registration =
      STROM_TRY(model::TableRegistration::parse_json(request.at("registration").get<std::string>()));
  model::SchemaInfo schema{model::SchemaId(request.at("schema_id").get<int32_t>()),
                           STROM_TRY(model::Schema::parse_json(request.at("schema").get<std::string>()))};
  return model::make_table_info({request.at("database"), request.at("table")}, registration,
                                std::move(schema));
}

}  // namespace strom::app
