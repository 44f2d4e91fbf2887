#include "cli/ingest/pipeline_flags.h"

#include <filesystem>

#include "base/contains.h"
#include "base/options_value.h"
#include "cli/commands.h"
#include "model/pipeline_defaults.h"
#include "model/pipeline_registry.h"
#include "model/pipeline_rules.h"

namespace strom::app {

namespace setting = model::pipeline_setting;

namespace {

struct SettingFlag {
  std::string_view key;
  const char* type;
  const char* help;
};
constexpr auto kSourceFlags = std::to_array<SettingFlag>({
    {setting::kPasswordFile, "FILE", "File on the server with the source's password on its first line."},
    {setting::kCaFile, "FILE", "PEM file on the server with the CA of the source's TLS certificate."},
    {setting::kCertificateFile, "FILE", "PEM file on the server with a client certificate for the source."},
    {setting::kKeyFile, "FILE", "PEM file on the server with the private key of --source-cert-file."},
    {setting::kOnBadValue, "ACTION",
     "Handling of a value that its column cannot hold: stop the table (default), or store null."},
});
constexpr auto kRepairFlags = std::to_array<SettingFlag>({
    {setting::kRepair, "MODE",
     "Handling of rows that differ from the source: auto repairs them (default in create), and manual stops "
     "the table."},
    {setting::kOnTruncate, "ACTION",
     "Handling of a TRUNCATE or a removed partition: delete the rows (default in create), keep them, or stop "
     "the table."},
    {setting::kRepairLoad, "SHARE",
     "Share of the time that a comparison may spend querying the source, from 0.01 to 1. Default: 0.2."},
    {setting::kVerifyEvery, "INTERVAL",
     "Interval between comparisons of each table with its source, such as 7d. Default: off."},
    {setting::kTypes, "TYPES",
     "Types of the columns in SQL: source for those of the database, such as uuid and numeric, or stored "
     "(default) for text."},
    {setting::kClientWrites, "ACTION",
     "Handling of a client's write to a target: refuse it unless it erases rows, or warn (default)."},
});
constexpr auto kTopicFlags = std::to_array<SettingFlag>({
    {setting::kFormat, "FORMAT",
     "Format of record values: json (default), connect-json, or registry for Avro, Protobuf and JSON "
     "Schema."},
    {setting::kKeyFormat, "FORMAT",
     "Format of record keys: string, bytes, int, long, json, connect-json or registry."},
    {setting::kRegistry, "URL",
     "Schema registry that the topics' producers use, or builtin. Default: strom.registry.url, or else the "
     "built-in registry for Strom's own topics. A mirror copies its schemas."},
    {setting::kRegistryCredentialsFile, "FILE", "File on the server with USER:PASSWORD for --registry."},
    {setting::kRegistryCaFile, "FILE", "PEM file on the server with the CA of --registry."},
    {setting::kMode, "MODE",
     "How records become rows: append (default), upsert or debezium. mirror copies topics with their "
     "offsets, "
     "or the tables of a cluster."},
    {setting::kOnBadRecord, "ACTION",
     "Handling of a record that cannot be decoded: dead-letter (default for append) or stop."},
    {setting::kUnchangedPlaceholder, "TEXT",
     "Debezium's unavailable.value.placeholder, if it is not the default."},
});
constexpr SettingFlag kGroupsFlag{
    setting::kGroups, "REGEX",
    "Regular expression that matches whole names of the consumer groups whose offsets a mirror copies."};
constexpr const char* kTopicGroup = "Topics";
constexpr const char* kMirrorGroup = "Mirrors";

CLI::Option* add_setting_flag(CLI::App& command, const SettingFlag& flag, PipelineFlags& flags) {
  const auto take = [&flags, key = flag.key](const std::string& value) { flags.settings.set(key, value); };
  return command.add_option_function<std::string>(fmt::format("--{}", flag.key), take, flag.help)
      ->type_name(flag.type);
}

// One value per flag also keeps CLI11 from reading a pattern such as `[ab]` as a list.
CLI::Option* add_repeated_flag(CLI::App& command, const char* name, std::vector<std::string>& values,
                               const char* help) {
  return add_repeated(command, name, values, help);
}

// A comma separates table patterns, but may be part of a topic's regular expression.
void add_patterns(const std::vector<std::string>& given, bool topics, std::vector<std::string>& patterns) {
  for (const std::string& text : given) {
    for (const std::string_view pattern : topics ? std::vector<std::string_view>{text} : split(text, ',')) {
      if (!contains(patterns, std::string(pattern))) patterns.emplace_back(pattern);
    }
  }
}

Status apply_selection(const PipelineFlags& flags, model::Pipeline& pipeline) {
  const bool topics = pipeline.reads_topics();
  if (pipeline.mirrors() && topics && !flags.tables.empty())
    return make_error(ErrorCode::kInvalidConfig,
                      "--tables does not apply to a kafka:// source; use --topics");
  if (pipeline.mirrors() && !topics && !pipeline.reads_database() && !flags.topics.empty()) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "a mirror of topics requires another cluster in --from kafka://HOST:PORT; for tables, use --tables");
  }
  if (topics && !flags.tables.empty())
    return make_error(ErrorCode::kInvalidConfig,
                      "--tables requires a database in --from; for topics, use --topics, and for this "
                      "cluster's tables --mode mirror");
  if (!topics && !flags.topics.empty())
    return make_error(ErrorCode::kInvalidConfig, "--topics does not apply to a database; use --tables");
  const std::vector<std::string>& include = topics ? flags.topics : flags.tables;
  if (!include.empty()) pipeline.include.clear();
  add_patterns(include, topics, pipeline.include);
  if (flags.clear_excludes) pipeline.exclude.clear();
  add_patterns(flags.exclude, topics, pipeline.exclude);
  return {};
}

void set_or_remove(model::Properties& settings, std::string_view key, std::string_view value) {
  if (value.empty())
    settings.erase(key);
  else
    settings.set(key, value);
}

// The error does not quote the text, which may be a secret.
Result<model::Properties> parse_properties(std::string_view flag, const std::vector<std::string>& texts) {
  model::Properties properties;
  for (const std::string& text : texts) {
    const size_t equals = text.find('=');
    if (equals == 0 || equals == std::string::npos)
      return make_error(ErrorCode::kInvalidConfig, "{}: expected key=value", flag);
    properties.set(text.substr(0, equals), text.substr(equals + 1));
  }
  return properties;
}

}  // namespace

void add_pipeline_flags(CLI::App& command, PipelineFlags& flags, LoginArguments& login) {
  const bool creates = command.get_name() == "create";
  CLI::Option* login_flag = command.get_option("--password-file");
  command.add_option("--login-password-file", login.password_file, login_flag->get_description())
      ->group(login_flag->get_group());
  command.remove_option(login_flag);
  command
      .add_option("--from", flags.from,
                  "Source, without a password: postgres://USER@HOST/DATABASE, mysql://USER@HOST/DATABASE, "
                  "kafka://HOST:PORT or fluss://HOST:PORT. A pipeline without one reads this cluster.")
      ->type_name("URL");
  add_repeated_flag(command, "--tables", flags.tables,
                    creates
                        ? "Comma-separated source tables, such as 'public.*'. Default: all tables of a "
                          "database; a mirror needs it."
                        : "Comma-separated source tables, such as 'public.*', in place of the current ones.");
  add_repeated_flag(
      command, "--exclude", flags.exclude,
      creates ? "Pattern of tables or topics to leave out; may be repeated."
              : "Pattern of further tables or topics to leave out, whose targets remain; may be repeated.");
  if (creates) {
    command.add_option("--database", flags.database,
                       "Database of the target tables. Default: the pipeline's name, or from fluss:// the "
                       "source's database.");
  } else {
    command.add_flag("--clear-excludes", flags.clear_excludes, "Remove all earlier --exclude patterns.");
    add_repeated_flag(command, "--unset", flags.unset, "Key of an earlier --set to remove; may be repeated.");
  }
  command
      .add_option(
          "--buckets", flags.buckets,
          "Number of buckets of each new target table, or auto to follow the size of a database's table.")
      ->check([](const std::string& text) {
        int32_t count = 0;
        return text == "auto" || CLI::detail::lexical_cast(text, count) ? "" : "expected a number or auto";
      });
  add_repeated_flag(command, "--set", flags.set,
                    "Option of each new target table, as key=value; may be repeated.");
  for (const SettingFlag& flag : kSourceFlags) add_setting_flag(command, flag, flags);
  for (const SettingFlag& flag : kRepairFlags)
    add_setting_flag(command, flag, flags)->group(kDatabaseFlagGroup);
  add_rule_flags(command, flags.rules);
  add_repeated_flag(command, "--topics", flags.topics,
                    "Regular expression that matches whole topic names; may be repeated.")
      ->group(kTopicGroup);
  for (const SettingFlag& flag : kTopicFlags) {
    if (creates || flag.key != setting::kMode) add_setting_flag(command, flag, flags)->group(kTopicGroup);
  }
  add_repeated_flag(command, "--kafka-property", flags.kafka_properties,
                    "librdkafka property for a kafka:// source, as key=value; may be repeated.")
      ->group(kTopicGroup);
  add_setting_flag(command, kGroupsFlag, flags)->group(kMirrorGroup);
  command
      .add_flag_callback(
          "--without-history", [&flags] { flags.settings.set(setting::kWithoutHistory, "true"); },
          "Mirror tables although only the source's lake has their oldest rows, which are not copied.")
      ->group(kMirrorGroup);
  command
      .add_flag_callback(
          "--with-deleted-rows", [&flags] { flags.settings.set(setting::kWithDeletedRows, "true"); },
          "Mirror and promote log tables although their targets get rows that were deleted from the source's "
          "lake.")
      ->group(kMirrorGroup);
}

Result<model::Pipeline> apply_pipeline_flags(const PipelineFlags& flags, model::Pipeline pipeline) {
  if (flags.from) pipeline.from = *flags.from;
  if (flags.buckets) {
    int32_t count = 0;
    const bool is_auto = !CLI::detail::lexical_cast(*flags.buckets, count);
    pipeline.buckets = is_auto ? std::nullopt : std::optional(count);
    pipeline.auto_buckets = is_auto;
  }
  STROM_TRY(model::SourceUrl::parse(pipeline.from));
  for (const auto& [key, value] : flags.settings) {
    // A relative path works where the command runs on the server's machine.
    std::error_code failed;
    const std::string path = std::filesystem::absolute(value, failed).lexically_normal();
    set_or_remove(pipeline.settings, key, key.ends_with("-file") && !value.empty() && !failed ? path : value);
  }
  if (pipeline.id.empty()) model::set_pipeline_defaults(pipeline, flags.database);
  STROM_TRY(apply_selection(flags, pipeline));
  const model::Properties kafka = STROM_TRY(parse_properties("--kafka-property", flags.kafka_properties));
  for (const auto& [key, value] : kafka)
    set_or_remove(pipeline.settings, std::string(setting::kKafkaPrefix) + key, value);
  for (const std::string& key : flags.unset) pipeline.table_properties.erase(key);
  const model::Properties options = STROM_TRY(parse_properties("--set", flags.set));
  for (const auto& [key, value] : options) pipeline.table_properties.set(key, value);
  STROM_TRY(apply_rule_flags(flags.rules, pipeline));
  STROM_TRY(pipeline.validate());
  return pipeline;
}

}  // namespace strom::app
