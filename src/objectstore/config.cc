#include "objectstore/config.h"

#include <algorithm>
#include <cstdlib>

#include "base/options_known.h"
#include "base/remote_dirs.h"
#include "base/strings.h"
#include "objectstore/config_clouds.h"

namespace strom::objectstore {
namespace {

// With the option that names each.
std::vector<std::pair<std::string_view, std::string>> root_uris(const Options& options) {
  std::vector<std::pair<std::string_view, std::string>> uris = {
      {"remote.data.dir", options.get(option::kRemoteDataDir)}};
  for (RemoteDir& dir : remote_dirs(options).value())
    uris.emplace_back("remote.data.dirs", std::move(dir.path));
  std::erase_if(uris, [](const auto& uri) { return !is_object_uri(uri.second); });
  return uris;
}

Status set_endpoints(Config& config, const Options& options, const Environment& environment) {
  config.region = first_set({options.get(option::kS3Region), environment("AWS_REGION"),
                             environment("AWS_DEFAULT_REGION"), "us-east-1"});
  if (percent_encode(config.region) != config.region || config.region.contains('.')) {
    return make_error(ErrorCode::kInvalidConfig,
                      "s3.region: invalid region '{}'; expected a name such as eu-west-1", config.region);
  }
  const std::string domain =
      config.region + (config.region.starts_with("cn-") ? ".amazonaws.com.cn" : ".amazonaws.com");
  const std::string s3 = first_set({options.get(option::kS3Endpoint), environment("AWS_ENDPOINT_URL_S3"),
                                    environment("AWS_ENDPOINT_URL"), "s3." + domain});
  config.endpoint = STROM_TRY(of_option("s3.endpoint", parse_endpoint(s3)));
  // The keys of another store must not be presented to AWS.
  const std::string sts = first_set({options.get(option::kS3StsEndpoint), environment("AWS_ENDPOINT_URL_STS"),
                                     config.endpoint.is_aws() ? "sts." + domain : s3});
  config.sts_endpoint = STROM_TRY(of_option("s3.assumed.role.sts.endpoint", parse_endpoint(sts)));
  config.path_style = options.get(option::kS3PathStyle) || !config.endpoint.has_subdomains();
  return {};
}

Status set_identity(Config& config, const Options& options, const Environment& environment) {
  const std::string& access_key = options.get(option::kS3AccessKey);
  const std::string& secret_key = options.get(option::kS3SecretKey);
  if (access_key.empty() != secret_key.empty()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "{} is not set; set both keys, or neither to use the AWS credential chain",
                      access_key.empty() ? "s3.access-key" : "s3.secret-key");
  }
  if (!access_key.empty()) {
    config.credentials = Credentials{.access_key = access_key, .secret_key = secret_key};
    return {};
  }
  // As in the AWS SDKs, keys in the environment take precedence over a web identity.
  std::string token_file = environment("AWS_WEB_IDENTITY_TOKEN_FILE");
  if (token_file.empty() || !environment("AWS_ACCESS_KEY_ID").empty()) return {};
  config.web_identity = WebIdentity{std::move(token_file), environment("AWS_ROLE_ARN"),
                                    first_set({environment("AWS_ROLE_SESSION_NAME"), "strom"})};
  return {};
}

}  // namespace

std::string process_environment(const char* name) {
  const char* value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): read at startup
  return value == nullptr ? "" : value;
}

std::optional<StoreKind> Config::kind_in_use(const Options& options) {
  if (const auto roots = root_uris(options); !roots.empty()) return store_kind_of(roots.front().second);
  if (options.is_set(option::kS3Endpoint) || options.is_set(option::kS3Region) ||
      options.is_set(option::kS3AccessKey))
    return StoreKind::kS3;
  if (const auto kind = store_kind_of(options.get(option::kBackupDir))) return kind;
  // A former root may still have files. Incomplete options of a store that no directory uses are ignored.
  for (const auto& [key, setting] : options.settings()) {
    const StoreKind kind = store_kind_of_option(current_option_key(key)).value_or(StoreKind::kS3);
    if (kind != StoreKind::kS3 && from(options, process_environment, kind).ok()) return kind;
  }
  return std::nullopt;
}

Result<Config> Config::from(const Options& options, const Environment& environment, StoreKind kind) {
  Config config{.kind = kind};
  for (const auto& [key, uri] : root_uris(options)) {
    if (store_kind_of(uri) != kind) continue;
    Location root = STROM_TRY(of_option(key, parse_location(uri)));
    if (std::ranges::find(config.roots, root) == config.roots.end()) config.roots.push_back(std::move(root));
  }
  config.client_tokens = options.get(option::kS3ClientTokens);
  config.session_policies = options.get(option::kS3SessionPolicies);
  config.read_only_clients = options.get(option::kS3ReadOnlyClients);
  config.scoped_tokens = options.get(option::kAuthorizerEnabled);
  config.ca_file = first_set({options.get(option::kS3CaFile), environment("AWS_CA_BUNDLE")});
  config.max_connections = static_cast<size_t>(options.get(option::kS3MaxConnections));
  config.request_timeout = options.get(option::kS3RequestTimeout);
  if (kind != StoreKind::kS3) {
    STROM_TRY(configure_cloud(config, options, environment));
    return config;
  }
  STROM_TRY(set_endpoints(config, options, environment));
  STROM_TRY(set_identity(config, options, environment));
  config.role_arn = options.get(option::kS3RoleArn);
  return config;
}

Result<Config> Config::of_warehouse(std::span<const std::pair<std::string, std::string>> store,
                                    StoreKind kind) {
  std::vector<OptionSetting> settings;
  for (const auto& [key, value] : store) settings.push_back({key, value, "the warehouse's store"});
  return from(STROM_TRY(Options::from_settings(settings)), process_environment, kind);
}

Endpoint Config::endpoint_of(const Location& location) const {
  const auto container = kind == StoreKind::kAzure ? parse_container(location.bucket) : std::nullopt;
  if (!container || path_style) return endpoint;
  return {.host = fmt::format("{}.blob.{}", container->account, container->domain)};
}

const AzureLogin& Config::azure_login(const std::string& account) const {
  static const AzureLogin kNone;
  auto found = azure_logins.find(account);
  if (found == azure_logins.end()) found = azure_logins.find("");
  return found == azure_logins.end() ? kNone : found->second;
}

}  // namespace strom::objectstore
