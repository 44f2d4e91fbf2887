#include "s3/identity.h"

#include <nlohmann/json.hpp>

#include "s3/responses.h"
#include "s3/session_policy.h"

namespace strom::s3 {

using async::Deadline;
using async::EventLoop;
using async::Task;

namespace {

constexpr size_t kMaxTokenFileBytes = 64 << 10;
constexpr size_t kMaxCachedTokens = 256;

std::string dump(const nlohmann::json& json) {
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

// Names the principal in the store's access log. GetFederationToken allows 32 of these characters.
std::string session_name(std::string_view principal) {
  std::string name = fmt::format("strom-{}", principal.substr(0, 26));
  std::ranges::replace_if(
      name, [](char c) { return std::isalnum(static_cast<unsigned char>(c)) == 0 && c != '.' && c != '@'; },
      '-');
  return name;
}

std::string form_field(std::string_view name, std::string_view value) {
  return value.empty() ? "" : fmt::format("&{}={}", name, percent_encode(value));
}

}  // namespace

Task<Result<Credentials>> Identity::call_sts(EventLoop& loop, std::string form,
                                             std::optional<Credentials> signer, Deadline deadline) {
  Request request{.service = "sts",
                  .endpoint = config_.sts_endpoint,
                  .method = "POST",
                  .target = "/",
                  .headers = {{"content-type", "application/x-www-form-urlencoded"}},
                  .body = Slice::own(form + "&Version=2011-06-15&DurationSeconds=3600"),
                  .credentials = std::move(signer)};
  const Response response = STROM_CO_TRY(co_await client_.send(loop, std::move(request), deadline));
  if (response.succeeded()) co_return parse_credentials(as_text(response.body));
  co_return make_error(ErrorCode::kStorage, "{} returned HTTP {} {}", config_.sts_endpoint.url(),
                       response.status, error_code_of(response));
}

// The file is read each time, because it is rotated. A failure never falls back to another identity.
Task<Result<Credentials>> Identity::assume_web_identity(EventLoop& loop, WebIdentity identity,
                                                        Deadline deadline) {
  const auto token = co_await async::run_on(runtime_.remote_pool(), loop,
                                            [&disk = runtime_.disk(), path = identity.token_file] {
                                              return disk.read_file(path, kMaxTokenFileBytes);
                                            });
  if (!token.ok())
    co_return make_error(ErrorCode::kStorage, "AWS_WEB_IDENTITY_TOKEN_FILE: {}", token.error().message);
  std::string_view text = as_text(*token);
  text = text.substr(0, text.find_last_not_of(" \r\n") + 1);
  std::string form = "Action=AssumeRoleWithWebIdentity" + form_field("RoleArn", identity.role_arn) +
                     form_field("RoleSessionName", identity.session_name) +
                     form_field("WebIdentityToken", text);
  auto assumed = co_await call_sts(loop, std::move(form), std::nullopt, deadline);
  if (assumed.ok()) co_return assumed;
  co_return make_error(
      assumed.code(),
      "the web identity was not accepted: {}; check AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN",
      assumed.error().message);
}

Task<Result<Credentials>> Identity::server_credentials(EventLoop& loop, Deadline deadline) {
  if (config_.credentials) co_return *config_.credentials;
  if (auto cached = own_.get("", now_ms())) co_return *std::move(cached);
  auto fetch = config_.web_identity ? assume_web_identity(loop, *config_.web_identity, deadline)
                                    : client_.find_credentials(loop, deadline);
  auto fetched = co_await std::move(fetch);
  co_return own_.update("", std::move(fetched), now_ms());
}

// AWS needs a role for AssumeRole. MinIO has no GetSessionToken, and needs no role.
Task<Result<fs::AccessToken>> Identity::client_token(EventLoop& loop, std::vector<Location> roots,
                                                     Deadline deadline) {
  std::string form = "Action=GetSessionToken";
  if (can_assume_role()) {
    form = "Action=AssumeRole&RoleSessionName=strom-client" + form_field("RoleArn", config_.role_arn) +
           form_field("Policy", read_only_policy(roots, config_));
  }
  return issue(loop, std::move(form), roots.front().scheme, deadline);
}

// GetSessionToken takes no policy, and its tokens can write.
Task<Result<fs::AccessToken>> Identity::scoped_token(EventLoop& loop, fs::TokenScope scope,
                                                     Deadline deadline) {
  const std::string name = session_name(scope.principal);
  std::string form = can_assume_role() ? "Action=AssumeRole" + form_field("RoleSessionName", name) +
                                             form_field("RoleArn", config_.role_arn)
                                       : "Action=GetFederationToken" + form_field("Name", name);
  const std::string policy = scoped_policy(scope, config_);
  if (policy.empty()) co_return fs::AccessToken();
  co_return co_await issue(loop, form + form_field("Policy", policy),
                           config_.roots.empty() ? "s3" : config_.roots.front().scheme, deadline);
}

// The request holds the principal and the policy, so a changed rule never meets a cached token.
std::shared_ptr<CredentialCache> Identity::client_cache(const std::string& form) {
  const std::scoped_lock lock(clients_mutex_);
  if (for_clients_.size() >= kMaxCachedTokens && !for_clients_.contains(form)) {
    for_clients_.erase(
        std::ranges::min_element(for_clients_, {}, [](const auto& entry) { return entry.second.used_ms; }));
  }
  CachedToken& entry = for_clients_[form];
  entry.used_ms = now_ms();
  return entry.cache;
}

Task<Result<fs::AccessToken>> Identity::issue(EventLoop& loop, std::string form, std::string scheme,
                                              Deadline deadline) {
  const std::shared_ptr<CredentialCache> cache = client_cache(form);
  std::optional<Credentials> credentials = cache->get("", now_ms());
  if (!credentials) {
    auto fetched = co_await server_credentials(loop, deadline);
    if (fetched.ok()) fetched = co_await call_sts(loop, std::move(form), *std::move(fetched), deadline);
    fetched = cache->update("", std::move(fetched), now_ms());
    if (!fetched.ok()) {
      co_return make_error(fetched.code(),
                           "failed to get an S3 token for clients: {}; check s3.assumed.role.arn and "
                           "s3.assumed.role.sts.endpoint",
                           fetched.error().message);
    }
    credentials = *std::move(fetched);
  }
  // Java clients read the first spelling of the region; Hadoop, Rust and Python the second.
  fs::AccessToken token{.scheme = std::move(scheme),
                        .token = dump({{"version", 1},
                                       {"access_key_id", credentials->access_key},
                                       {"access_key_secret", credentials->secret_key},
                                       {"security_token", credentials->session_token}}),
                        .expires_ms = credentials->expires_ms,
                        .settings = {{"fs.s3a.region", config_.region},
                                     {"fs.s3a.endpoint.region", config_.region},
                                     {"fs.s3a.endpoint", config_.endpoint.url()},
                                     {"fs.s3a.path.style.access", config_.path_style ? "true" : "false"}}};
  co_return token;
}

}  // namespace strom::s3
