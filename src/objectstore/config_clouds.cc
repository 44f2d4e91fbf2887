#include "objectstore/config_clouds.h"

#include <array>

#include "base/strings.h"
#include "objectstore/responses.h"

namespace strom::objectstore {
namespace {

// A store that speaks S3's protocol. Its public endpoint is HOST_PREFIX + REGION + HOST_SUFFIX.
struct CompatibleStore {
  Option<std::string> endpoint;
  Option<std::string> region;
  Option<std::string> access_key;
  Option<std::string> secret_key;
  const char* access_key_variable;
  const char* secret_key_variable;
  std::string_view host_prefix;
  std::string_view host_suffix;
};

CompatibleStore compatible_store(StoreKind kind) {
  if (kind == StoreKind::kOss) {
    return {option::kOssEndpoint,
            option::kOssRegion,
            option::kOssAccessKey,
            option::kOssSecretKey,
            "OSS_ACCESS_KEY_ID",
            "OSS_ACCESS_KEY_SECRET",
            "oss-",
            ".aliyuncs.com"};
  }
  if (kind == StoreKind::kCos) {
    return {option::kCosEndpoint,
            option::kCosRegion,
            option::kCosAccessKey,
            option::kCosSecretKey,
            "COSN_SECRET_ID",
            "COSN_SECRET_KEY",
            "cos.",
            ".myqcloud.com"};
  }
  return {option::kObsEndpoint,
          option::kObsRegion,
          option::kObsAccessKey,
          option::kObsSecretKey,
          "OBS_ACCESS_KEY_ID",
          "OBS_SECRET_ACCESS_KEY",
          "obs.",
          ".myhuaweicloud.com"};
}

// Empty if the host is not of the vendor's usual form.
std::string region_in_host(std::string_view host, std::string_view prefix) {
  if (host.starts_with("s3.")) host.remove_prefix(3);
  if (!host.starts_with(prefix)) return {};
  host.remove_prefix(prefix.size());
  host = host.substr(0, host.find('.'));
  if (constexpr std::string_view kInternal = "-internal"; host.ends_with(kInternal))
    host.remove_suffix(kInternal.size());
  return std::string(host);
}

Status configure_compatible(Config& config, const Options& options, const Environment& environment) {
  const CompatibleStore store = compatible_store(config.kind);
  const OptionNames& names = option_names(config.kind);
  const std::string& region = options.get(store.region);
  if (percent_encode(region, "-") != region)
    return make_error(ErrorCode::kInvalidConfig, "{}: invalid region '{}'", names.region, region);
  if (region.empty() && options.get(store.endpoint).empty()) {
    return make_error(ErrorCode::kInvalidConfig, "{} is not set; set it, or {}", names.endpoint,
                      names.region);
  }
  const std::string url = first_set(
      {options.get(store.endpoint), fmt::format("{}{}{}", store.host_prefix, region, store.host_suffix)});
  config.endpoint = STROM_TRY(of_option(names.endpoint, parse_endpoint(url)));
  config.sts_endpoint = config.endpoint;
  config.path_style = !config.endpoint.has_subdomains();
  config.region = first_set({region, region_in_host(config.endpoint.host, store.host_prefix), "us-east-1"});
  Credentials keys{options.get(store.access_key), options.get(store.secret_key)};
  const bool is_oss = config.kind == StoreKind::kOss;
  if (is_oss) keys.session_token = options.get(option::kOssSessionToken);
  if (keys.access_key.empty() && keys.secret_key.empty()) {
    keys = {environment(store.access_key_variable), environment(store.secret_key_variable),
            is_oss ? environment("OSS_SESSION_TOKEN") : ""};
  }
  if (keys.access_key.empty() || keys.secret_key.empty()) {
    return make_error(ErrorCode::kInvalidConfig, Cause::kCredentials,
                      "{} is not set; set both {} and {}, or the variables {} and {}",
                      keys.access_key.empty() ? names.access_key : names.secret_key, names.access_key,
                      names.secret_key, store.access_key_variable, store.secret_key_variable);
  }
  config.credentials = std::move(keys);
  return {};
}

Status configure_oss_tokens(Config& config, const Options& options) {
  config.role_arn = options.get(option::kOssRoleArn);
  if (config.role_arn.empty()) withhold_tokens(config, "fs.oss.roleArn is not set");
  if (!config.client_tokens) return {};
  const std::string& url = options.get(option::kOssStsEndpoint);
  if (url.empty()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "fs.oss.sts.endpoint is not set; fs.oss.roleArn needs it, such as sts.{}.aliyuncs.com",
                      config.region);
  }
  config.sts_endpoint = STROM_TRY(of_option("fs.oss.sts.endpoint", parse_endpoint(url)));
  return {};
}

Result<Endpoint> metadata_server(const Options& options, const Environment& environment) {
  const std::string url = first_set({options.get(option::kGcsMetadataEndpoint),
                                     environment("GCE_METADATA_HOST"), "metadata.google.internal"});
  return of_option("strom.gs.metadata-endpoint", parse_endpoint(url.contains("://") ? url : "http://" + url));
}

Status configure_gcs(Config& config, const Options& options, const Environment& environment) {
  const std::string url = first_set({options.get(option::kGcsEndpoint), "storage.googleapis.com"});
  config.endpoint = STROM_TRY(of_option("fs.gs.storage.root.url", parse_endpoint(url)));
  config.sts_endpoint = config.endpoint;
  if (const std::string& token = options.get(option::kGcsAccessToken); !token.empty()) {
    if (!is_token_text(token))
      return Error{ErrorCode::kInvalidConfig, "strom.gs.access-token is not a token"};
    config.credentials = Credentials{.session_token = token};
    return {};
  }
  const std::string type =
      to_upper(first_set({options.get(option::kGcsAuthType), "SERVICE_ACCOUNT_JSON_KEYFILE"}));
  const std::string key_file =
      first_set({options.get(option::kGcsKeyFile), environment("GOOGLE_APPLICATION_CREDENTIALS")});
  if (type == "UNAUTHENTICATED") return {};
  if (type == "COMPUTE_ENGINE" || (type == "APPLICATION_DEFAULT" && key_file.empty())) {
    config.gcs.metadata_server = STROM_TRY(metadata_server(options, environment));
    return {};
  }
  if (type != "SERVICE_ACCOUNT_JSON_KEYFILE" && type != "APPLICATION_DEFAULT") {
    return make_error(ErrorCode::kInvalidConfig,
                      "fs.gs.auth.type: '{}' is not supported; expected SERVICE_ACCOUNT_JSON_KEYFILE, "
                      "COMPUTE_ENGINE, APPLICATION_DEFAULT or UNAUTHENTICATED",
                      options.get(option::kGcsAuthType));
  }
  if (key_file.empty()) {
    return make_error(ErrorCode::kInvalidConfig, Cause::kCredentials,
                      "fs.gs.auth.service.account.json.keyfile is not set; set it, or set fs.gs.auth.type to "
                      "COMPUTE_ENGINE to use the instance's identity");
  }
  if (key_file.starts_with('{')) {
    return Error{ErrorCode::kInvalidConfig,
                 "fs.gs.auth.service.account.json.keyfile has the key itself; expected the path of its file"};
  }
  config.gcs.key_file = key_file;
  if (const std::string& token_url = options.get(option::kGcsTokenUrl); !token_url.empty())
    config.gcs.token_url = STROM_TRY(of_option("fs.gs.token.server.url", parse_url(token_url)));
  return {};
}

// Ignoring such an option would store data with less protection than the user has asked for.
Status check_no_encryption(StoreKind kind, const Options& options) {
  const std::string_view prefix = object_store(kind).fluss_prefix;
  for (const auto& [key, setting] : options.settings()) {
    if (!key.contains("encryption") || setting.value.empty() ||
        (!key.starts_with(prefix) && !key.starts_with(prefix.substr(3))))
      continue;
    return make_error(ErrorCode::kInvalidConfig,
                      "{} is not supported; make that encryption the bucket's default, and remove the option",
                      key);
  }
  return {};
}

}  // namespace

const OptionNames& option_names(StoreKind kind) {
  static constexpr std::array<OptionNames, kObjectStores.size()> kNames{{
      {"s3.endpoint", "s3.region", "s3.access-key", "s3.secret-key"},
      {"fs.oss.endpoint", "fs.oss.region", "fs.oss.accessKeyId", "fs.oss.accessKeySecret"},
      {"fs.cosn.bucket.endpoint_suffix", "fs.cosn.userinfo.region", "fs.cosn.userinfo.secretId",
       "fs.cosn.userinfo.secretKey"},
      {"fs.obs.endpoint", "fs.obs.region", "fs.obs.access.key", "fs.obs.secret.key"},
      {"strom.azure.endpoint", "", "fs.azure.account.oauth2.client.id", "fs.azure.account.key"},
      {"fs.gs.storage.root.url", "", "fs.gs.auth.type", "fs.gs.auth.service.account.json.keyfile"},
  }};
  return kNames.at(static_cast<size_t>(kind));
}

Status configure_cloud(Config& config, const Options& options, const Environment& environment) {
  STROM_TRY(check_no_encryption(config.kind, options));
  if (config.kind == StoreKind::kAzure) return configure_azure(config, options, environment);
  if (config.kind != StoreKind::kOss) withhold_tokens(config, "Strom issues none for this kind of store");
  if (config.kind == StoreKind::kGcs) return configure_gcs(config, options, environment);
  STROM_TRY(configure_compatible(config, options, environment));
  return config.kind == StoreKind::kOss ? configure_oss_tokens(config, options) : Status();
}

}  // namespace strom::objectstore
