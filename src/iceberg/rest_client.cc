#include "iceberg/rest_client.h"

#include <algorithm>
#include <cctype>

#include "iceberg/options.h"

namespace strom::iceberg {
namespace {

constexpr std::string_view kHeaderPrefix = "header.";
constexpr size_t kMaxCatalogMessage = 500;

bool has_control_character(std::string_view text) {
  return std::ranges::any_of(text, [](unsigned char c) { return std::iscntrl(c) != 0; });
}

bool is_http_url(std::string_view url) { return url.starts_with("http://") || url.starts_with("https://"); }

std::string without_final_slashes(const std::string& url) {
  return url.substr(0, url.find_last_not_of('/') + 1);
}

// Without user name, password and query.
std::string printable_url(std::string url) {
  const size_t authority = url.find("://") + 3;
  const size_t at = url.rfind('@');
  if (at != std::string::npos && at >= authority) url.erase(authority, at + 1 - authority);
  return url.substr(0, url.find('?'));
}

// The message of a catalog's error, or the code of an OAuth2 error.
std::string message_of(const lake::HttpResponse& response) {
  const auto body = parse_json(response.body);
  if (!body.ok()) return "";
  const auto message = guarded("error", [&] {
    const Members in(*body);
    return in.get("error").is_string() ? in.text("error") : Members(in.get("error")).text("message");
  });
  return message.ok() ? *message : "";
}

// A server may quote only the token of "Bearer TOKEN", or one cookie.
void add_with_words(std::string_view header, std::vector<std::string>& secrets) {
  constexpr size_t kShortestSecretWord = 8;
  secrets.emplace_back(header);
  while (!header.empty()) {
    const std::string_view word = header.substr(0, header.find_first_of(" ;,=\""));
    if (word.size() >= kShortestSecretWord) secrets.emplace_back(word);
    header.remove_prefix(std::min(word.size() + 1, header.size()));
  }
}

Status check_rest_options(const model::Properties& options) {
  for (const auto& [key, value] : options) {
    const bool sent_as_header = key == "token" || key.starts_with(kHeaderPrefix);
    if (sent_as_header && has_control_character(key + value))
      return make_error(ErrorCode::kInvalidConfig, "datalake.iceberg.{} contains a control character", key);
    if (key == "oauth2-server-uri" && !is_http_url(value))
      return make_error(ErrorCode::kInvalidConfig, "datalake.iceberg.{} must be an http or https URL", key);
    const std::string word = lower_case(value);
    if ((key == "rest.sigv4-enabled" && word == "true") ||
        (key == "rest.auth.type" && word != "oauth2" && word != "none")) {
      return make_error(
          ErrorCode::kInvalidConfig,
          "datalake.iceberg.{}={} is not supported; authenticate with datalake.iceberg.token or "
          "datalake.iceberg.credential",
          key, value);
    }
  }
  const std::string* uri = options.find("uri");
  if (uri != nullptr && is_http_url(*uri)) return {};
  return make_error(ErrorCode::kInvalidConfig,
                    "the Iceberg REST catalog needs an http or https URL in datalake.iceberg.uri");
}

}  // namespace

Result<std::unique_ptr<RestClient>> RestClient::open(const model::Properties& options, lake::Store& clock,
                                                     lake::HttpClient http) {
  STROM_TRY(check_rest_options(options));
  return std::unique_ptr<RestClient>(new RestClient(options, clock, std::move(http)));
}

RestClient::RestClient(model::Properties options, lake::Store& clock, lake::HttpClient http)
    : options_(std::move(options)),
      clock_(clock),
      http_(std::move(http)),
      uri_(without_final_slashes(option("uri"))),
      token_(option("token")) {}

std::string RestClient::option(std::string_view key, std::string_view absent) const {
  const std::string* value = options_.find(key);
  return value == nullptr ? std::string(absent) : *value;
}

Result<lake::HttpResponse> RestClient::send(const std::string& resource, const std::optional<Json>& body) {
  return send_authenticated(STROM_TRY(base_url()) + resource, body);
}

Result<std::string> RestClient::base_url() {
  if (const std::scoped_lock lock(mutex_); !base_url_.empty()) return base_url_;
  const std::string warehouse = option("warehouse");
  const std::string query = warehouse.empty() ? "" : "?warehouse=" + lake::url_encode(warehouse);
  const lake::HttpResponse response =
      STROM_TRY(send_authenticated(uri_ + "/v1/config" + query, std::nullopt));
  if (response.status != 200) return failure("get its configuration", response);
  const auto config = parse_json(response.body);
  const std::string url = STROM_TRY(guarded("configuration of the Iceberg REST catalog", [&] {
    if (!config.ok()) throw_malformed("/v1/config", "a JSON object");
    const auto setting = [&](const char* section, const char* key) {
      const Json* values = Members(*config).find(section);
      return values == nullptr ? std::nullopt : Members(*values).optional_text(key);
    };
    const std::string prefix =
        setting("overrides", "prefix").value_or(option("prefix", setting("defaults", "prefix").value_or("")));
    const std::string uri = setting("overrides", "uri").value_or(uri_);
    if (!is_http_url(uri)) throw_malformed("uri", "an http or https URL");
    return without_final_slashes(without_final_slashes(uri) + "/v1/" + prefix) + "/";
  }));
  const std::scoped_lock lock(mutex_);
  return base_url_ = url;
}

Result<std::string> RestClient::token(bool renew) {
  const std::string credential = option("credential");
  if (const std::scoped_lock lock(mutex_);
      credential.empty() || (!renew && !token_.empty() && clock_.now_ms() < renew_at_ms_)) {
    return token_;
  }
  const size_t colon = credential.find(':');  // "ID:SECRET" or "SECRET"
  std::string form = "grant_type=client_credentials&scope=" + lake::url_encode(option("scope", "catalog"));
  if (colon != std::string::npos) form += "&client_id=" + lake::url_encode(credential.substr(0, colon));
  form += "&client_secret=" + lake::url_encode(credential.substr(colon + 1));
  for (const char* key : {"audience", "resource"}) {
    if (options_.contains(key)) form += fmt::format("&{}={}", key, lake::url_encode(option(key)));
  }
  lake::HttpRequest request{option("oauth2-server-uri", uri_ + "/v1/oauth/tokens"),
                            {"Content-Type: application/x-www-form-urlencoded"},
                            form};
  const auto failed = [&](ErrorCode code, const std::string& reason) {
    return make_error(code, "failed to get an OAuth2 token from {}: {}", printable_url(request.url), reason);
  };
  const auto response = http_(request);
  if (!response.ok()) return failed(response.code(), response.error().message);
  if (response->status != 200) {
    return failed(response->status >= 500 ? ErrorCode::kNetwork : ErrorCode::kAuthenticate,
                  fmt::format("HTTP {} {}; check datalake.iceberg.credential and datalake.iceberg.scope",
                              response->status, redact(message_of(*response))));
  }
  const auto body = parse_json(response->body);
  const auto issued = guarded("token", [&] {
    if (!body.ok()) throw_malformed("response", "JSON");
    return std::pair(Members(*body).text("access_token"), Members(*body).optional_int32("expires_in"));
  });
  if (!issued.ok() || has_control_character(issued->first))
    return failed(ErrorCode::kAuthenticate, "the response has no valid access_token");
  const std::scoped_lock lock(mutex_);
  // After 80 % of its lifetime.
  renew_at_ms_ = issued->second ? clock_.now_ms() + int64_t{*issued->second} * 800 : INT64_MAX;
  return token_ = issued->first;
}

Result<lake::HttpResponse> RestClient::send_authenticated(const std::string& url,
                                                          const std::optional<Json>& body) {
  for (bool renew = false;; renew = true) {
    lake::HttpRequest request{url, {"Accept: application/json"}};
    if (body) {
      request.headers.emplace_back("Content-Type: application/json");
      request.body = dump_json(*body);
    }
    for (const auto& [key, value] : options_) {
      if (key.starts_with(kHeaderPrefix))
        request.headers.push_back(fmt::format("{}: {}", key.substr(kHeaderPrefix.size()), value));
    }
    const std::string bearer = STROM_TRY(token(renew));
    if (!bearer.empty()) request.headers.push_back("Authorization: Bearer " + bearer);
    auto response = http_(request);
    if (!response.ok()) {
      return make_error(response.code(), "request to the Iceberg REST catalog {} failed: {}",
                        printable_url(uri_), response.error().message);
    }
    const bool expired = response->status == 401 || response->status == 419;
    if (!expired || renew || !options_.contains("credential")) return response;
  }
}

Error RestClient::failure(std::string_view action, const lake::HttpResponse& response) const {
  ErrorCode code = ErrorCode::kInvalidConfig;
  std::string_view remedy;
  if (response.status == 401 || response.status == 419) {
    code = ErrorCode::kAuthenticate;
    remedy = "; check datalake.iceberg.token or datalake.iceberg.credential";
  } else if (response.status == 403) {
    code = ErrorCode::kAuthorization;
  } else if (response.status >= 500 || response.status == 408 || response.status == 429) {
    code = ErrorCode::kNetwork;
  }
  return make_error(code, "the Iceberg REST catalog {} failed to {}: HTTP {} {}{}", printable_url(uri_),
                    action, response.status, redact(message_of(response)), remedy);
}

// A server may quote the request in its message.
std::string RestClient::redact(std::string text) const {
  const std::string credential = option("credential");
  const std::string client_secret = credential.substr(credential.find(':') + 1);
  std::vector<std::string> secrets = {option("token"), client_secret, lake::url_encode(client_secret)};
  for (const auto& [key, value] : options_) {
    if (key.starts_with(kHeaderPrefix)) add_with_words(value, secrets);
  }
  if (const std::scoped_lock lock(mutex_); !token_.empty()) secrets.push_back(token_);
  // Masking a part first would leave the rest of a longer secret readable.
  std::ranges::sort(secrets, std::greater(), &std::string::size);
  constexpr std::string_view kMask = "***";
  for (const std::string& secret : secrets) {
    if (secret.empty()) continue;
    for (size_t at = text.find(secret); at < kMaxCatalogMessage; at = text.find(secret, at + kMask.size()))
      text.replace(at, secret.size(), kMask);
  }
  return text.substr(0, kMaxCatalogMessage);
}

}  // namespace strom::iceberg
