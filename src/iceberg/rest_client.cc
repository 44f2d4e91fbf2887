#include "iceberg/rest_client.h"

#include <algorithm>

#include "base/strings.h"
#include "iceberg/options.h"
#include "iceberg/rest_options.h"

namespace strom::iceberg {
namespace {

constexpr int64_t kDefaultRetries = 5;
constexpr int64_t kFirstRetryPauseMs = 100;
constexpr int64_t kMaxRequestWaitMs = 20'000;
constexpr int64_t kMaxRetryAfterSeconds = 300;

// Without user name, password and query.
std::string printable_url(std::string url) {
  const size_t authority = url.find("://") + 3;
  const size_t at = url.rfind('@');
  if (at != std::string::npos && at >= authority) url.erase(authority, at + 1 - authority);
  return without_final_slashes(url.substr(0, url.find('?')));
}

std::string origin_of(const std::string& url) { return url.substr(0, url.find('/', url.find("://") + 3)); }

// Returns "URI/v1/PREFIX/". A prefix is already encoded and may have several segments, so only what no path
// may contain is escaped.
std::string resource_root(const model::Properties& options) {
  std::string url = without_final_slashes(setting_or(options, "uri")) + "/v1/";
  for (const char c : setting_or(options, "prefix")) {
    if (c == '/' && url.ends_with('/')) continue;
    url += std::string_view("%/:@!$&'()*+,;=").contains(c) ? std::string(1, c) : percent_encode({&c, 1});
  }
  return without_final_slashes(url) + "/";
}

bool is_transient_status(int status) { return status >= 500 || status == 408 || status == 429; }

// A server may quote the request in its message.
std::vector<std::string> secrets_of(const webclient::HttpRequest& request, const model::Properties& options) {
  const std::string credential = setting_or(options, "credential");
  const std::string client_secret = credential.substr(credential.find(':') + 1);
  std::vector<std::string> secrets = {client_secret, percent_encode(client_secret)};
  for (const auto& [key, value] : options) {
    if (key.starts_with(kHeaderPrefix) || key.contains("token")) secrets.push_back(value);
  }
  for (const std::string& header : request.headers) {
    const std::string name = to_lower(header.substr(0, header.find(':')));
    if (!name.ends_with("authorization") && name != "x-amz-security-token") continue;
    secrets.push_back(header.substr(header.rfind(' ') + 1));
  }
  return secrets;
}

// Leaves out those of the catalog's options that would undo a choice of the user.
model::Properties acceptable_options(const model::Properties& remote, const model::Properties& user) {
  model::Properties options = declines_delegation(user) ? without_store_options(remote) : remote;
  if (user.contains("oauth2-server-uri")) options.erase("oauth2-server-uri");
  // A catalog behind a TLS proxy may report its plain address, to which no secret must go.
  for (const char* key : {"uri", "oauth2-server-uri"}) {
    if (setting_or(user, "uri").starts_with("https:") && setting_or(options, key).starts_with("http:"))
      options.erase(key);
  }
  return options;
}

}  // namespace

RestClient::RestClient(model::Properties options, lake::Store& clock, lake::Cloud& cloud,
                       webclient::HttpClient http)
    : options_(std::move(options)), clock_(clock), cloud_(cloud), http_(std::move(http)) {
  // An ARN is one path segment, although it has a slash.
  if (const std::string prefix = setting_or(options_, "prefix"); prefix.starts_with("arn:"))
    options_.set("prefix", percent_encode(prefix));
}

Result<RestSettingsPtr> RestClient::settings() {
  if (const std::scoped_lock lock(mutex_); settings_ != nullptr) return settings_;
  std::string url = without_final_slashes(setting_or(options_, "uri")) + "/v1/config";
  if (const std::string warehouse = setting_or(options_, "warehouse"); !warehouse.empty())
    url += "?warehouse=" + percent_encode(warehouse);
  const RestResponse response = STROM_TRY(send_authenticated({url}, options_));
  if (!response.succeeded()) {
    Error error = failure("get its configuration", response);
    if (error.code == ErrorCode::kInvalidConfig)
      error.message += "; check datalake.iceberg.uri and datalake.iceberg.warehouse";
    return error;
  }
  CatalogConfig config = STROM_TRY(parse_catalog_config(response.body));
  RestSettings merged{overlay(overlay(acceptable_options(config.defaults, options_), options_),
                              acceptable_options(config.overrides, options_)),
                      std::move(config.endpoints)};
  const std::scoped_lock lock(mutex_);
  return settings_ = std::make_shared<const RestSettings>(std::move(merged));
}

void RestClient::forget_settings() {
  const std::scoped_lock lock(mutex_);
  settings_.reset();
}

Result<RestResponse> RestClient::send(const RestRequest& request) {
  const RestSettingsPtr catalog = STROM_TRY(settings());
  model::Properties own;
  for (const auto& [key, value] : request.options) {
    if (key.starts_with(kHeaderPrefix) || key.starts_with(kTokenTypePrefix)) own.set(key, value);
  }
  const model::Properties options = overlay(catalog->options, own);
  Call call{
      .url = resource_root(options) + request.resource, .body = request.body, .deletes = request.deletes};
  call.bearer = STROM_TRY(table_token(request.options, options));
  return call.bearer.empty() ? send_authenticated(std::move(call), options)
                             : send_with_retries(call, options);
}

Result<RestResponse> RestClient::send_authenticated(Call call, const model::Properties& options) {
  for (bool renew = false;; renew = true) {
    call.bearer = STROM_TRY(token(options, renew));
    RestResponse response = STROM_TRY(send_with_retries(call, options));
    if (!response.is_unauthenticated() || renew || !options.contains("credential")) return response;
  }
}

Result<std::string> RestClient::token(const model::Properties& options, bool renew) {
  const std::string credential = setting_or(options, "credential");
  if (credential.empty()) return setting_or(options, "token");
  if (const std::scoped_lock lock(mutex_); !renew) {
    if (token_.empty()) token_ = setting_or(options, "token");
    if (!token_.empty() && clock_.now_ms() < renew_at_ms_) return token_;
  }
  const size_t colon = credential.find(':');  // "ID:SECRET" or "SECRET"
  std::string form =
      "grant_type=client_credentials&scope=" + percent_encode(setting_or(options, "scope", "catalog"));
  if (colon != std::string::npos) form += "&client_id=" + percent_encode(credential.substr(0, colon));
  form += "&client_secret=" + percent_encode(credential.substr(colon + 1));
  const Result<IssuedToken> issued = request_token(options, std::move(form), "");
  const int64_t now_ms = clock_.now_ms();
  const std::scoped_lock lock(mutex_);
  if (!issued.ok()) {
    if (renew || token_.empty() || now_ms >= expires_at_ms_) return issued.error();
    renew_at_ms_ = now_ms + (expires_at_ms_ - now_ms) / 2;
    return token_;
  }
  // It is renewed after 80 % of its lifetime.
  const int64_t lifetime_s = issued->lifetime_s.value_or(INT32_MAX);
  renew_at_ms_ = now_ms + lifetime_s * 800;
  expires_at_ms_ = now_ms + lifetime_s * 1000;
  return token_ = issued->token;
}

// Returns an empty string if the table has no token. One under an RFC 8693 type must be exchanged first.
Result<std::string> RestClient::table_token(const model::Properties& table,
                                            const model::Properties& options) {
  const auto typed = std::ranges::find_if(
      table, [](const auto& entry) { return entry.first.starts_with(kTokenTypePrefix); });
  if (table.contains("token") || typed == table.end()) return setting_or(table, "token");
  std::string actor = STROM_TRY(token(options, false));
  std::string form = fmt::format("grant_type={}&scope={}&subject_token={}&subject_token_type={}",
                                 percent_encode("urn:ietf:params:oauth:grant-type:token-exchange"),
                                 percent_encode(setting_or(options, "scope", "catalog")),
                                 percent_encode(typed->second), percent_encode(typed->first));
  if (!actor.empty()) {
    form += fmt::format("&actor_token={}&actor_token_type={}access_token", percent_encode(actor),
                        percent_encode(kTokenTypePrefix));
  }
  return STROM_TRY(request_token(options, std::move(form), std::move(actor))).token;
}

Result<IssuedToken> RestClient::request_token(const model::Properties& options, std::string form,
                                              std::string bearer) {
  for (const char* key : {"audience", "resource"}) {
    if (options.contains(key)) form += fmt::format("&{}={}", key, percent_encode(setting_or(options, key)));
  }
  const std::string uri = without_final_slashes(setting_or(options_, "uri"));
  const std::string url = setting_or(options, "oauth2-server-uri", uri + "/v1/oauth/tokens");
  const auto failed = [&](ErrorCode code, const std::string& reason) {
    return make_error(code, "failed to get an OAuth2 token from {}: {}", printable_url(url), reason);
  };
  const auto response = send_with_retries({.url = url,
                                           .body = std::move(form),
                                           .bearer = std::move(bearer),
                                           .asks_for_token = true,
                                           .to_catalog = origin_of(url) == origin_of(uri)},
                                          options);
  if (!response.ok()) return failed(response.code(), response.error().message);
  if (!response->succeeded()) {
    return failed(is_transient_status(response->status) ? ErrorCode::kNetwork : ErrorCode::kAuthenticate,
                  fmt::format("HTTP {} {}; check datalake.iceberg.credential and datalake.iceberg.scope",
                              response->status, response->message));
  }
  auto issued = parse_issued_token(response->body);
  if (!issued.ok()) return failed(ErrorCode::kAuthenticate, issued.error().message);
  return issued;
}

Result<webclient::HttpRequest> RestClient::prepare(const Call& call, const model::Properties& options) {
  model::Properties own = {{"header.Accept", "application/json"}};
  if (call.body) {
    own.set("header.Content-Type",
            call.asks_for_token ? "application/x-www-form-urlencoded" : "application/json");
  }
  if (!call.bearer.empty()) own.set("header.Authorization", "Bearer " + call.bearer);
  const bool signs = call.to_catalog && uses_sigv4(options);
  webclient::HttpRequest request{.url = call.url,
                                 .body = call.body,
                                 .ca_path = setting_or(options, "ssl.cabundle"),
                                 .deletes = call.deletes};
  for (const auto& [key, value] : call.to_catalog ? overlay(options, own) : own) {
    if (!key.starts_with(kHeaderPrefix) || value.empty()) continue;
    // The signature takes the place of a token, which then travels where Iceberg's Java client puts it.
    const bool displaced = signs && to_lower(key) == "header.authorization";
    request.headers.push_back(
        fmt::format("{}{}: {}", displaced ? "Original-" : "", key.substr(kHeaderPrefix.size()), value));
  }
  if (signs) STROM_TRY(cloud_.sign(request, options));
  return request;
}

// Retry-After holds back all requests of this client. A commit that gets a 503 may have been applied, so it
// is not repeated here: its caller loads the table, which waits.
Result<RestResponse> RestClient::send_with_retries(const Call& call, const model::Properties& options) {
  const auto failed = [&](const Error& error) {
    std::string reason = error.message;
    if (error.cause == Cause::kTls) reason += "; check datalake.iceberg.ssl.cabundle";
    if (call.asks_for_token) return Error{error.code, reason};
    return reword(error, "request to the Iceberg REST catalog {} failed: {}",
                  printable_url(setting_or(options, "uri")), reason);
  };
  const auto quiet_ms = [this] {
    const std::scoped_lock lock(mutex_);
    return std::max<int64_t>(quiet_until_ms_ - clock_.now_ms(), 0);
  };
  const int64_t retries = parse_integer(setting_or(options, kMaxRetriesOption)).value_or(kDefaultRetries);
  int64_t pause_ms = quiet_ms();
  if (pause_ms > kMaxRequestWaitMs)
    return failed(
        make_error(ErrorCode::kNetwork, "it asked to retry in {} s (Retry-After)", pause_ms / 1000));
  for (int64_t attempt = 0, waited_ms = 0;; ++attempt) {
    if (pause_ms > 0) cloud_.pause(std::chrono::milliseconds(pause_ms));
    waited_ms += pause_ms;
    const auto request = prepare(call, options);
    auto response = request.ok() ? http_(*request) : request.error();
    if (!response.ok()) return failed(response.error());
    const int status = response->status;
    if (status / 100 == 2) return RestResponse{status, std::move(response->body), ""};
    if ((status == 429 || status == 503) && response->retry_after_s > 0) {
      const std::scoped_lock lock(mutex_);
      quiet_until_ms_ = clock_.now_ms() + std::min(response->retry_after_s, kMaxRetryAfterSeconds) * 1000;
    }
    const uint64_t step_ms = uint64_t{kFirstRetryPauseMs} << std::min<int64_t>(attempt, 5);
    pause_ms = std::max(quiet_ms(), static_cast<int64_t>(step_ms - clock_.random() % (step_ms / 2)));
    const bool repeatable = !call.body || call.asks_for_token ? is_transient_status(status) : status == 429;
    if (repeatable && attempt < retries && waited_ms + pause_ms <= kMaxRequestWaitMs) continue;
    return RestResponse{status, response->body,
                        error_message_of(response->body, secrets_of(*request, options))};
  }
}

Error RestClient::failure(std::string_view action, const RestResponse& response) const {
  ErrorCode code = ErrorCode::kInvalidConfig;
  std::string_view remedy;
  if (response.is_unauthenticated()) {
    code = ErrorCode::kAuthenticate;
    remedy = "; check datalake.iceberg.token or datalake.iceberg.credential";
  } else if (response.status == 403) {
    code = ErrorCode::kAuthorization;
  } else if (is_transient_status(response.status)) {
    code = ErrorCode::kNetwork;
  }
  if (uses_sigv4(options_) && (response.is_unauthenticated() || response.status == 403)) {
    remedy =
        "; check the AWS identity and its permissions, datalake.iceberg.rest.signing-name and "
        "datalake.iceberg.rest.signing-region";
  }
  const Cause cause = response.status == 500 || response.status == 501 ? Cause::kPeerFault : Cause::kNone;
  return make_error(code, cause, "the Iceberg REST catalog {} failed to {}: HTTP {} {}{}",
                    printable_url(setting_or(options_, "uri")), action, response.status, response.message,
                    remedy);
}

}  // namespace strom::iceberg
