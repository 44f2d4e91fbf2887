#include "objectstore/token.h"

#include "json/object.h"
#include "objectstore/responses.h"

namespace strom::objectstore {
namespace {

constexpr size_t kMaxClientTokenBytes = 64 << 10;

// The option for each setting of a token.
constexpr std::pair<std::string_view, std::string_view> kTokenSettings[] = {
    {"fs.s3a.endpoint", "s3.endpoint"},
    {"fs.s3a.region", "s3.region"},
    {"fs.s3a.endpoint.region", "s3.region"},
    {"fs.s3a.path.style.access", "s3.path-style-access"},
    {"fs.oss.endpoint", "fs.oss.endpoint"},
    {"fs.oss.region", "fs.oss.region"},
    {"strom.azure.endpoint", "strom.azure.endpoint"}};

Error invalid_token(std::string_view reason) {
  return make_error(ErrorCode::kSecurityToken, "invalid storage token from the server: {}", reason);
}

Result<Credentials> credentials_of_token(const fs::AccessToken& token, StoreKind kind) {
  if (token.token.size() > kMaxClientTokenBytes)
    return invalid_token(
        fmt::format("it has {} bytes, expected at most {}", token.token.size(), kMaxClientTokenBytes));
  const auto json = json::parse_or_null(token.token);
  const auto member = [&](const char* name) { return json::text_member(json, name); };
  Credentials credentials{member("access_key_id"), member("access_key_secret"), member("security_token"),
                          token.expires_ms};
  if (kind == StoreKind::kAzure) {
    if (!is_token_text(credentials.session_token))
      return invalid_token("expected a JSON object with security_token");
    return credentials;
  }
  if (credentials.access_key.empty() || credentials.secret_key.empty())
    return invalid_token("expected a JSON object with access_key_id and access_key_secret");
  return credentials;
}

}  // namespace

Result<Config> config_of_token(const fs::AccessToken& token, const Environment& environment) {
  const StoreKind kind = store_kind_of(token.scheme + ":").value_or(StoreKind::kS3);
  if (kind != StoreKind::kS3 && kind != StoreKind::kOss && kind != StoreKind::kAzure)
    return invalid_token(fmt::format("tokens of {} are not supported", object_store(kind).name));
  Credentials credentials = STROM_TRY(credentials_of_token(token, kind));
  std::vector<OptionSetting> settings;
  if (kind == StoreKind::kOss) {
    settings = {{"fs.oss.accessKeyId", credentials.access_key, "token"},
                {"fs.oss.accessKeySecret", credentials.secret_key, "token"}};
  }
  for (const auto& [key, value] : token.settings) {
    for (const auto& [setting, option] : kTokenSettings) {
      if (key == setting) settings.push_back({std::string(option), value, "token"});
    }
  }
  const auto options = Options::from_settings(settings);
  if (!options.ok()) return invalid_token(options.error().message);
  // An incomplete login in the variables of another store would be an error.
  const Environment only_ca = [&environment](const char* name) {
    return std::string_view(name) == "AWS_CA_BUNDLE" ? environment(name) : std::string();
  };
  auto config = Config::from(*options, kind == StoreKind::kS3 ? environment : only_ca, kind);
  if (!config.ok()) return invalid_token(config.error().message);
  config->credentials = std::move(credentials);
  config->web_identity.reset();
  return config;
}

}  // namespace strom::objectstore
