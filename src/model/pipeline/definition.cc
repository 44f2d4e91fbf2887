// The rules for what a user gives in a Pipeline.
#include <algorithm>
#include <array>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/options_dynamic.h"
#include "base/options_value.h"
#include "model/mirror.h"
#include "model/pipeline.h"
#include "model/pipeline_defaults.h"
#include "model/pipeline_registry.h"
#include "model/pipeline_rules.h"
#include "model/rebuild.h"
#include "model/table_path.h"

namespace strom::model {

namespace {

constexpr size_t kMaxPipelineNameBytes = 100;
constexpr size_t kMaxPatternBytes = 1000;
constexpr size_t kMaxRegistryUrlBytes = 1000;
constexpr size_t kSlotNameBytes = 32;  // of the pipeline's name

struct SettingRule {
  std::string_view key;
  std::string_view choices = {};  // empty for any text
  bool only_topics = false;
  bool is_file = false;
};
constexpr auto kSettingRules = std::to_array<SettingRule>({
    {.key = pipeline_setting::kPasswordFile, .is_file = true},
    {.key = pipeline_setting::kCaFile, .is_file = true},
    {.key = pipeline_setting::kCertificateFile, .is_file = true},
    {.key = pipeline_setting::kKeyFile, .is_file = true},
    {pipeline_setting::kOnBadValue, "stop, null"},
    {pipeline_setting::kRepair, "auto, manual"},
    {pipeline_setting::kOnTruncate, "delete, keep, stop"},
    {pipeline_setting::kTypes, "source, stored"},
    {pipeline_setting::kClientWrites, "refuse, warn"},
    {pipeline_setting::kFormat, "json, connect-json, registry", true},
    {pipeline_setting::kKeyFormat, "string, bytes, int, long, json, connect-json, registry", true},
    {pipeline_setting::kMode, "append, upsert, debezium, mirror", true},
    {.key = pipeline_setting::kGroups},
    {.key = pipeline_setting::kRebuild},
    {pipeline_setting::kWithoutHistory, "true, false"},
    {pipeline_setting::kWithDeletedRows, "true, false"},
    {pipeline_setting::kOnBadRecord, "dead-letter, stop", true},
    {.key = pipeline_setting::kUnchangedPlaceholder, .only_topics = true},
    {.key = pipeline_setting::kRegistry, .only_topics = true},
    {.key = pipeline_setting::kRegistryCredentialsFile, .only_topics = true, .is_file = true},
    {.key = pipeline_setting::kRegistryCaFile, .only_topics = true, .is_file = true},
});

Status check_kafka_property(const Pipeline& pipeline, std::string_view key, std::string_view value) {
  const std::string lower = to_lower(fmt::format("{}={}", key, value));
  for (const std::string_view word :
       {"password", "secret=", "pem=", "jaas", "oauthbearer.config", "user.info"}) {
    if (!lower.contains(word)) continue;
    return make_error(ErrorCode::kInvalidConfig,
                      "--kafka-property must not contain a password or a key, because properties are stored "
                      "and shown; use --password-file or --source-key-file");
  }
  if (pipeline.source() == PipelineSource::kKafka) return {};
  return make_error(ErrorCode::kInvalidConfig, "--kafka-property requires --from kafka://HOST:PORT");
}

bool is_registry_url(std::string_view text) {
  if (!text.starts_with("http://") && !text.starts_with("https://")) return false;
  const std::string_view rest = text.substr(text.find('/') + 2);
  const auto is_allowed = [](char c) { return c > ' ' && c <= '~' && !std::string_view("@?#,").contains(c); };
  return text.size() <= kMaxRegistryUrlBytes && !rest.empty() && rest[0] != '/' &&
         std::ranges::all_of(rest, is_allowed);
}

Status check_registry_setting(const Pipeline& pipeline, std::string_view key) {
  const std::string registry = pipeline.setting(pipeline_setting::kRegistry, kBuiltinRegistry);
  if (registry != kBuiltinRegistry && !is_registry_url(registry)) {
    return make_error(ErrorCode::kInvalidConfig,
                      "invalid --registry: expected builtin or one http[s]://HOST[:PORT][/PATH] of up to {} "
                      "bytes, with any login in --registry-credentials-file",
                      kMaxRegistryUrlBytes);
  }
  if (key != pipeline_setting::kRegistry && registry == kBuiltinRegistry)
    return make_error(ErrorCode::kInvalidConfig, "--{} requires a URL in --registry", key);
  if (pipeline.mirrors() && registry == kBuiltinRegistry) {
    return make_error(ErrorCode::kInvalidConfig,
                      "a mirror copies schemas into the built-in registry; give --registry the URL of the "
                      "source's, or leave it out");
  }
  if (pipeline.mirrors() || pipeline.setting(pipeline_setting::kFormat) == "registry" ||
      pipeline.setting(pipeline_setting::kKeyFormat) == "registry")
    return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "--registry requires --format registry or --key-format registry");
}

// Returns why a setting does not fit a mirror, or only fits one.
Status check_mirror_setting(const Pipeline& pipeline, std::string_view key) {
  namespace setting = pipeline_setting;
  const bool topics = pipeline.reads_topics();
  const auto refuse = [key](std::string_view why) {
    return make_error(ErrorCode::kInvalidConfig, "--{} {}", key, why);
  };
  if (key == setting::kGroups && !(pipeline.mirrors() && topics))
    return refuse("requires --from kafka://HOST:PORT and --mode mirror");
  if ((key == setting::kWithoutHistory || key == setting::kWithDeletedRows) &&
      !(pipeline.mirrors() && !topics))
    return refuse(
        "applies only to a mirror of tables, from fluss://HOST:PORT or with --tables and --mode mirror");
  if (key == setting::kRebuild &&
      !(pipeline.mirrors() && pipeline.from.empty() && pipeline.database.empty() && rebuild_of(pipeline) &&
        pipeline.include.size() == 1 && TablePath::parse(pipeline.include[0]).ok()))
    return refuse("is set only by `strom table rebuild`");
  if (!pipeline.mirrors()) return {};
  if (key.starts_with(setting::kRegistry) && !topics) return refuse("applies only to topics; leave it out");
  constexpr std::array kDecoding = {setting::kFormat, setting::kKeyFormat, setting::kOnBadRecord,
                                    setting::kOnBadValue, setting::kUnchangedPlaceholder};
  if (std::ranges::count(kDecoding, key) == 0 && !is_rule_setting(key)) return {};
  return refuse(fmt::format("does not apply to a mirror, which copies {} unchanged; leave it out",
                            topics ? "records" : "rows"));
}

// Checks the source, the selection and the targets against the mode.
Status check_mirror_definition(const Pipeline& pipeline) {
  const auto refuse = [](std::string_view why) { return Error{ErrorCode::kInvalidConfig, std::string(why)}; };
  if (pipeline.auto_buckets && !pipeline.reads_database())
    return refuse("--buckets auto requires a database in --from; give a number");
  if (pipeline.table_properties.contains(kMirrorKey))
    return refuse("--set table.mirror: a mirror sets this option itself; leave it out");
  if (!pipeline.mirrors()) {
    if (pipeline.source() != PipelineSource::kFluss) return {};
    return refuse("a fluss:// source can only be mirrored; leave --mode out, or use --mode mirror");
  }
  if (pipeline.reads_database())
    return refuse("--mode mirror is for Kafka, Fluss and Strom; a database is ingested without --mode");
  if (!pipeline.reads_topics()) {
    if (!pipeline.include.empty()) return {};
    return refuse(
        "a mirror needs --tables, such as 'shop.*'; to mirror topics, use --topics with --from "
        "kafka://HOST:PORT");
  }
  if (pipeline.include.empty()) return refuse("a mirror of Kafka needs --topics, such as '.*'");
  if (!pipeline.database.empty())
    return refuse("--database does not apply to a mirror of topics, which keep their names; leave it out");
  if (pipeline.buckets)
    return refuse(
        "--buckets does not apply to a mirror of topics, which keep their partitions; leave it out");
  return {};
}

Status check_pipeline_setting(const Pipeline& pipeline, std::string_view key, std::string_view value) {
  if (key.starts_with(pipeline_setting::kKafkaPrefix)) return check_kafka_property(pipeline, key, value);
  STROM_TRY(check_mirror_setting(pipeline, key));
  const auto* rule = std::ranges::find(kSettingRules, key, &SettingRule::key);
  if (is_rule_setting(key)) {
    if (pipeline.reads_topics())
      return make_error(ErrorCode::kInvalidConfig, "--{} requires a database in --from", key);
    if (rule == kSettingRules.end()) return {};  // PipelineRules::parse() checks the value.
  }
  if (rule == kSettingRules.end())
    return make_error(ErrorCode::kInvalidConfig, "unknown pipeline setting '{}'", excerpt(key));
  if (rule->only_topics && !pipeline.reads_topics() && !pipeline.mirrors())
    return make_error(ErrorCode::kInvalidConfig, "--{} applies only to topics, but the source is a database",
                      key);
  if (key.starts_with(pipeline_setting::kRegistry)) {
    STROM_TRY(check_registry_setting(pipeline, key));
  } else if (rule->is_file && pipeline.from.empty()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "--{} is for the source in --from; to log in to Strom, use --login-password-file and "
                      "the --tls flags",
                      key);
  }
  if (rule->is_file && (!value.starts_with('/') || value.contains('\0')))
    return make_error(ErrorCode::kInvalidConfig, "--{}: expected an absolute path on the server", key);
  if (rule->choices.empty() || strom::contains(split(rule->choices, ','), value)) return {};
  const bool needs_registry = rule->choices.contains("registry") && (value == "avro" || value == "protobuf");
  return make_error(ErrorCode::kInvalidConfig, "invalid --{} '{}'; valid values: {}{}", key, excerpt(value),
                    rule->choices, needs_registry ? ". Use registry for Avro and Protobuf" : "");
}

Status check_patterns(const std::vector<std::string>& patterns) {
  for (const std::string& pattern : patterns) {
    if (!pattern.empty() && pattern.size() <= kMaxPatternBytes && is_utf8(pattern)) continue;
    return make_error(ErrorCode::kInvalidConfig, "invalid pattern '{}': expected 1 to {} bytes of UTF-8",
                      excerpt(pattern), kMaxPatternBytes);
  }
  return {};
}

}  // namespace

PipelineSource Pipeline::source() const { return SourceUrl::parse(from).value().kind; }

bool Pipeline::reads_topics() const { return from.empty() ? !mirrors() : source() == PipelineSource::kKafka; }

bool Pipeline::reads_database() const {
  const PipelineSource kind = source();
  return kind == PipelineSource::kPostgres || kind == PipelineSource::kMySql;
}

bool Pipeline::mirrors() const { return setting(pipeline_setting::kMode) == kMirrorMode; }

TablePath Pipeline::target_path(std::string_view table) const {
  const size_t dot = table.find('.');
  if (dot == std::string_view::npos) return {database, std::string(table)};
  const TablePath path{std::string(table.substr(0, dot)), std::string(table.substr(dot + 1))};
  const std::optional<ReplacementId> rebuild = rebuild_of(*this);
  return rebuild ? successor_path(path, rebuild->value) : path;
}

std::string Pipeline::setting(std::string_view key, std::string_view absent) const {
  const std::string* value = settings.find(key);
  return value != nullptr ? *value : std::string(absent);
}

int64_t Pipeline::resync_revision(const std::string& table) const {
  const auto found = resync_tables.find(table);
  return found == resync_tables.end() ? resync_all : std::max(resync_all, found->second);
}

std::string Pipeline::slot_name() const {
  std::string shortened = to_lower(name.substr(0, kSlotNameBytes));
  std::ranges::replace(shortened, '-', '_');
  return fmt::format("strom_{}_{}", shortened, id);
}

void set_pipeline_defaults(Pipeline& pipeline, const std::optional<std::string>& given) {
  if (pipeline.from.starts_with("fluss://") && !pipeline.settings.contains(pipeline_setting::kMode))
    pipeline.settings.set(pipeline_setting::kMode, kMirrorMode);
  pipeline.database = given.value_or(pipeline.mirrors() && !pipeline.from.empty() ? "" : pipeline.name);
}

Status Pipeline::validate() const {
  if (invalid_new_name_reason(name) || name.size() > kMaxPipelineNameBytes) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "invalid pipeline name: expected 1 to {} letters, digits, '_' or '-', not starting with '__'",
        kMaxPipelineNameBytes);
  }
  if (invalid_new_name_reason(database) && !(mirrors() && database.empty())) {
    return make_error(
        ErrorCode::kInvalidConfig,
        "invalid --database: expected 1 to {} letters, digits, '_' or '-', not starting with '__'",
        kMaxNameLength);
  }
  STROM_TRY(SourceUrl::parse(from));
  STROM_TRY(check_mirror_definition(*this));
  if (reads_topics() && include.empty())
    return make_error(ErrorCode::kInvalidConfig, "expected --topics, or a database in --from");
  STROM_TRY(check_patterns(include));
  STROM_TRY(check_patterns(exclude));
  if (const std::string* groups = settings.find(pipeline_setting::kGroups))
    STROM_TRY(check_patterns({*groups}));
  for (const auto& [key, value] : settings) STROM_TRY(check_pipeline_setting(*this, key, value));
  STROM_TRY(PipelineRules::parse(*this));
  for (const auto& [key, value] : table_properties) {
    if (!is_secret_property(key, value)) continue;
    return make_error(ErrorCode::kInvalidConfig,
                      "--set {} holds a secret, which a pipeline does not store; put it in the server's "
                      "configuration",
                      excerpt(key));
  }
  if (buckets && *buckets < 1)
    return make_error(ErrorCode::kInvalidConfig, "--buckets: expected at least 1, found {}", *buckets);
  Pipeline definition = *this;
  definition.verify = {};
  if (const size_t bytes = definition.to_json().size(); bytes > kMaxPipelineBytes) {
    return make_error(ErrorCode::kInvalidConfig, "pipeline {} has {} bytes, the limit is {}; split it", name,
                      bytes, kMaxPipelineBytes);
  }
  return {};
}

}  // namespace strom::model
