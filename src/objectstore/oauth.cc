#include "objectstore/oauth.h"

#include <algorithm>

#include "auth/crypto.h"
#include "base/parse_integer.h"
#include "base/strings.h"
#include "json/object.h"
#include "objectstore/digests.h"
#include "objectstore/responses.h"

namespace strom::objectstore {

using async::Task;

namespace {

constexpr size_t kMaxLoginFileBytes = 64 << 10;
constexpr int64_t kMaxTokenSeconds = int64_t{7} * 24 * 3600;
constexpr std::string_view kAzureStorage = "https://storage.azure.com/";
constexpr const char* kGoogleTokenUrl = "https://oauth2.googleapis.com/token";
constexpr const char* kGoogleScope = "https://www.googleapis.com/auth/devstorage.read_write";

Error login_error(const Error& reason, std::string_view option) {
  const ErrorCode code = reason.code == ErrorCode::kRequestTimeOut ? reason.code : ErrorCode::kStorage;
  return make_error(code, Cause::kCredentials, "failed to log in: {}; check {}", reason.message, option);
}

Request form_request(const Url& url, std::string form) {
  return {.service = "sts",
          .endpoint = url.endpoint,
          .method = "POST",
          .target = url.target,
          .headers = {{"content-type", "application/x-www-form-urlencoded"}},
          .body = Slice::own(std::move(form))};
}

std::string base64_url(std::string_view bytes) {
  std::string text = auth::to_base64(bytes);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

Task<Result<Buffer>> read_login_file(const TokenCall& call, std::string path) {
  co_return co_await async::run_on(
      call.runtime.remote_pool(), call.loop,
      [&disk = call.runtime.disk(), path] { return disk.read_file(path, kMaxLoginFileBytes); });
}

Task<Result<Credentials>> fetch_token(const TokenCall& call, Request request) {
  const int64_t now_ms = call.runtime.clock().wall_ms();
  const std::string url = request.endpoint.url();
  const Response response =
      STROM_CO_TRY(co_await call.client.send(call.loop, std::move(request), call.deadline));
  if (response.succeeded()) co_return parse_oauth_token(as_text(response.body), now_ms);
  const std::string code = error_code_of(response);
  co_return make_error(ErrorCode::kStorage, "{} returned HTTP {}{}{}", url, response.status,
                       code.empty() ? "" : " ", code);
}

}  // namespace

Result<Credentials> parse_oauth_token(std::string_view text, int64_t now_ms) {
  const json::Sorted document =
      text.size() <= kMaxLoginFileBytes ? json::parse_or_null(text) : json::Sorted();
  Credentials credentials{.session_token = json::text_member(document, "access_token")};
  // Version 1 of Entra ID's endpoint has the number in a string.
  const auto seconds = parse_integer<int64_t>(json::unquoted(json::member(document, "expires_in")), 1);
  if (!is_token_text(credentials.session_token) || !seconds)
    return Error{ErrorCode::kStorage, "the response is not a valid OAuth 2.0 token"};
  credentials.expires_ms = now_ms + std::min(*seconds, kMaxTokenSeconds) * 1000;
  return credentials;
}

Result<Request> google_token_request(std::string_view key_file, const std::optional<Url>& token_url,
                                     int64_t now_ms) {
  const json::Sorted key = json::parse_or_null(key_file);
  const auto member = [&key](const char* name) { return json::text_member(key, name); };
  const std::string audience = member("token_uri").empty() ? kGoogleTokenUrl : member("token_uri");
  const Url url = token_url ? *token_url : STROM_TRY(parse_url(audience));
  // `gcloud auth application-default login` writes this kind of file.
  if (member("type") == "authorized_user") {
    return form_request(
        url, fmt::format("grant_type=refresh_token&client_id={}&client_secret={}&refresh_token={}",
                         percent_encode(member("client_id")), percent_encode(member("client_secret")),
                         percent_encode(member("refresh_token"))));
  }
  if (member("type") != "service_account" || member("client_email").empty())
    return Error{ErrorCode::kStorage, "the file is not the JSON key of a service account"};
  json::Sorted header{{"alg", "RS256"}, {"typ", "JWT"}};
  if (!member("private_key_id").empty()) header["kid"] = member("private_key_id");
  const json::Sorted claims{{"iss", member("client_email")},
                            {"scope", kGoogleScope},
                            {"aud", audience},
                            {"iat", now_ms / 1000},
                            {"exp", now_ms / 1000 + 3600}};
  const std::string text = base64_url(json::print(header)) + "." + base64_url(json::print(claims));
  const std::optional<std::string> signature = sign_rs256(member("private_key"), text);
  if (!signature) return Error{ErrorCode::kStorage, "the file's private_key is not an RSA key"};
  return form_request(url, fmt::format("grant_type={}&assertion={}.{}",
                                       percent_encode("urn:ietf:params:oauth:grant-type:jwt-bearer"), text,
                                       base64_url(*signature)));
}

Task<Result<Credentials>> request_azure_token(TokenCall call, ServicePrincipal principal,
                                              std::string_view option) {
  std::string form = "grant_type=client_credentials&client_id=" + percent_encode(principal.client_id);
  form += principal.token_url.target.contains("/v2.0/")
              ? fmt::format("&scope={}.default", percent_encode(kAzureStorage))
              : fmt::format("&resource={}", percent_encode(kAzureStorage));
  if (principal.token_file.empty()) {
    form += "&client_secret=" + percent_encode(principal.client_secret);
  } else {
    const auto assertion = co_await read_login_file(call, principal.token_file);
    if (!assertion.ok()) co_return login_error(assertion.error(), "fs.azure.account.oauth2.token.file");
    form += fmt::format("&client_assertion_type={}&client_assertion={}",
                        percent_encode("urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
                        percent_encode(trim(as_text(*assertion))));
  }
  auto token = co_await fetch_token(call, form_request(principal.token_url, std::move(form)));
  if (token.ok()) co_return token;
  co_return login_error(token.error(),
                        fmt::format("{}, its {} and fs.azure.account.oauth2.client.endpoint", option,
                                    principal.token_file.empty() ? "secret" : "federated token"));
}

Task<Result<Credentials>> request_gcs_token(TokenCall call, GcsLogin login) {
  Result<Request> request = Request{.service = "sts",
                                    .endpoint = login.metadata_server.value_or(Endpoint()),
                                    .method = "GET",
                                    .target = "/computeMetadata/v1/instance/service-accounts/default/token",
                                    .headers = {{"metadata-flavor", "Google"}}};
  if (!login.metadata_server) {
    const auto file = co_await read_login_file(call, login.key_file);
    request = file.ok()
                  ? google_token_request(as_text(*file), login.token_url, call.runtime.clock().wall_ms())
                  : Result<Request>(file.error());
  }
  const std::string_view option = login.metadata_server ? "fs.gs.auth.type and strom.gs.metadata-endpoint"
                                                        : "fs.gs.auth.service.account.json.keyfile";
  if (!request.ok()) co_return login_error(request.error(), option);
  auto token = co_await fetch_token(call, *std::move(request));
  if (!token.ok()) co_return login_error(token.error(), option);
  co_return token;
}

}  // namespace strom::objectstore
