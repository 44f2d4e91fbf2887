#include "ingest/topic/kafka_properties.h"

#include <array>
#include <cstdlib>

#include <unistd.h>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/strings.h"
#include "ingest/secrets.h"

namespace strom::ingest::topic {

namespace {

// Others can load libraries, run commands, read files, or make the client skip records.
constexpr auto kAllowedProperties = std::to_array<std::string_view>(
    {"broker.address.family", "client.id", "client.rack", "fetch.max.bytes", "fetch.min.bytes",
     "fetch.wait.max.ms", "max.partition.fetch.bytes", "queued.max.messages.kbytes", "sasl.mechanism",
     "security.protocol", "socket.timeout.ms", "ssl.endpoint.identification.algorithm"});
constexpr auto kMechanisms = std::to_array<std::string_view>({"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"});

Status add_security(const model::Pipeline& pipeline, const model::SourceUrl& url, const std::string& password,
                    KafkaProperties& properties) {
  namespace setting = model::pipeline_setting;
  bool has_files = false;
  for (const auto& [flag, key] : {std::pair(setting::kCaFile, "ssl.ca.location"),
                                  std::pair(setting::kCertificateFile, "ssl.certificate.location"),
                                  std::pair(setting::kKeyFile, "ssl.key.location")}) {
    if (pipeline.setting(flag).empty()) continue;
    properties[key] = pipeline.setting(flag);
    has_files = true;
  }
  const bool logs_in = !url.user.empty();
  if (logs_in == password.empty())
    return make_error(ErrorCode::kInvalidConfig, "a login needs both kafka://USER@HOST and --password-file");
  // A password is sent without TLS only if the user says so.
  std::string& protocol =
      properties.emplace("security.protocol", logs_in     ? "SASL_SSL"
                                              : has_files ? "SSL"
                                                          : "PLAINTEXT")
          .first->second;
  protocol = to_upper(protocol);
  const std::string prefix = logs_in ? "SASL_" : "";
  if (protocol != prefix + "SSL" && (has_files || protocol != prefix + "PLAINTEXT")) {
    return make_error(ErrorCode::kInvalidConfig,
                      "security.protocol is '{}', but the given user and certificate files need {}SSL{}",
                      excerpt(protocol), prefix, has_files ? "" : " or " + prefix + "PLAINTEXT");
  }
  if (logs_in)
    properties.insert(
        {{"sasl.mechanism", "PLAIN"}, {"sasl.username", url.user}, {"sasl.password", password}});
  if (properties.contains("sasl.mechanism") && !contains(kMechanisms, properties["sasl.mechanism"]))
    return make_error(ErrorCode::kInvalidConfig, "invalid sasl.mechanism; valid values: {}",
                      fmt::join(kMechanisms, ", "));
  return {};
}

}  // namespace

Result<KafkaProperties> kafka_properties(const model::Pipeline& pipeline, const std::string& password) {
  const model::SourceUrl url = STROM_TRY(model::SourceUrl::parse(pipeline.from));
  if (!url.database.empty() || !url.parameters.empty())
    return make_error(ErrorCode::kInvalidConfig,
                      "a kafka:// URL has no path or parameters; use --topics and --kafka-property");
  KafkaProperties properties{{"allow.auto.create.topics", "false"},
                             {"auto.commit.enable", "false"},
                             {"auto.offset.reset", "error"},
                             {"check.crcs", "true"},
                             {"client.id", "strom-ingest-" + pipeline.name},
                             {"enable.metrics.push", "false"},
                             {"enable.partition.eof", "true"},
                             {"fetch.queue.backoff.ms", "10"},
                             {"fetch.wait.max.ms", "100"},
                             {"isolation.level", "read_committed"},
                             // The driver starts again instead, with a backoff.
                             {"metadata.recovery.strategy", "none"},
                             {"socket.keepalive.enable", "true"},
                             {"ssl.endpoint.identification.algorithm", "https"}};
  std::string& servers = properties["bootstrap.servers"];
  for (const model::SourceUrl::Host& host : url.hosts)
    servers += fmt::format("{}{}:{}", servers.empty() ? "" : ",",
                           host.name.contains(':') ? "[" + host.name + "]" : host.name, host.port);
  for (const auto& [setting, value] : pipeline.settings) {
    if (!setting.starts_with(model::pipeline_setting::kKafkaPrefix)) continue;
    const std::string key = setting.substr(model::pipeline_setting::kKafkaPrefix.size());
    if (!contains(kAllowedProperties, key)) {
      return make_error(ErrorCode::kInvalidConfig, "the Kafka property '{}' is not supported; valid keys: {}",
                        excerpt(key), fmt::join(kAllowedProperties, ", "));
    }
    properties[key] = value;
  }
  STROM_TRY(add_security(pipeline, url, password, properties));
  return properties;
}

Result<KafkaProperties> read_kafka_properties(const model::Pipeline& pipeline, const Options& options) {
  const std::string password = STROM_TRY(read_source_password(pipeline, options));
  KafkaProperties properties = STROM_TRY(kafka_properties(pipeline, password));
  // The library has its own OpenSSL, and would look for the system's CAs without regard to these variables.
  for (const char* variable : {"SSL_CERT_FILE", "SSL_CERT_DIR"}) {
    if (const char* path = std::getenv(variable); path != nullptr && ::access(path, R_OK) == 0)
      properties.emplace("ssl.ca.location", path);
  }
  return properties;
}

}  // namespace strom::ingest::topic
