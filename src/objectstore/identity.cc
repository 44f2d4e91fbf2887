#include "objectstore/identity.h"

#include "base/logging.h"
#include "base/strings.h"
#include "json/json.h"
#include "objectstore/alibaba_sts.h"
#include "objectstore/oauth.h"
#include "objectstore/responses.h"
#include "objectstore/session_policy.h"

namespace strom::objectstore {

using async::Deadline;
using async::EventLoop;
using async::Task;

namespace {

constexpr size_t kMaxTokenFileBytes = 64 << 10;
constexpr size_t kMaxCachedTokens = 256;
// The limit depends on the tags of the server's own session, which may change.
constexpr int64_t kTooLargeMemoryMs = 3'600'000;
// Each denied request appears in the account's audit log.
constexpr int64_t kRiskRecheckMs = 300'000;

constexpr std::string_view kFederationDenied =
    "STS denies sts:GetFederationToken; allow it for the server's IAM user, or set s3.assumed.role.arn to a "
    "role that can only read";
constexpr std::string_view kPoliciesIgnored =
    "strom.s3.session-policies is false; set s3.assumed.role.arn to a role that can only read";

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

// The keys are those that the plug-ins of Fluss's clients read.
std::vector<std::pair<std::string, std::string>> token_settings(const Config& config) {
  const Endpoint& endpoint = config.endpoint;
  if (config.kind == StoreKind::kOss) {
    return {{"fs.oss.endpoint", endpoint.tls ? endpoint.authority() : endpoint.url()},
            {"fs.oss.region", config.region}};
  }
  if (config.azure_reader) {
    std::vector<std::pair<std::string, std::string>> settings{
        {"fs.azure.account.oauth2.client.endpoint", config.azure_reader->token_url.text()}};
    if (config.path_style) settings.emplace_back("strom.azure.endpoint", endpoint.url());
    return settings;
  }
  // Java clients read the first spelling of the region; Hadoop, Rust and Python the second.
  return {{"fs.s3a.region", config.region},
          {"fs.s3a.endpoint.region", config.region},
          {"fs.s3a.endpoint", endpoint.url()},
          {"fs.s3a.path.style.access", config.path_style ? "true" : "false"}};
}

Error no_client_token(const Config& config, const Error& reason) {
  if (config.azure_reader) return in_context(reason, "failed to get an Azure token for clients");
  const bool is_oss = config.kind == StoreKind::kOss;
  return reword(reason, "failed to get an {} token for clients: {}; check {}", object_store(config.kind).name,
                reason.message,
                is_oss ? "fs.oss.roleArn and fs.oss.sts.endpoint"
                       : "s3.assumed.role.arn and s3.assumed.role.sts.endpoint");
}

Error token_withheld(std::string_view unrestricted) {
  return make_error(ErrorCode::kStorage, Cause::kDenied,
                    "strom.s3.read-only-clients is true, and there is no read-only S3 token: {}",
                    unrestricted);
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
                  .credentials = signer,
                  .region = config_.region};
  if (config_.kind == StoreKind::kOss && signer)
    request = alibaba_sts_request(runtime_, config_.sts_endpoint, std::move(form), *signer);
  const Response response = STROM_CO_TRY(co_await client_.send(loop, std::move(request), deadline));
  if (response.succeeded()) co_return parse_credentials(as_text(response.body));
  const std::string code = error_code_of(response);
  // AWS limits the compressed size of policy and session tags, which no client can compute.
  const bool is_too_large = code.contains("PolicyTooLarge") || code.ends_with(".PolicySize");
  // Status 403 also stands for a wrong key, which no permission would help.
  const bool is_wrong_key = response.status == 403 && config_.sts_endpoint.is_aws() && code != "AccessDenied";
  co_return make_error(is_too_large ? ErrorCode::kRecordTooLarge : ErrorCode::kStorage,
                       is_wrong_key && signer ? Cause::kCredentials : cause_of(response),
                       "{} returned HTTP {}{}{}", config_.sts_endpoint.url(), response.status,
                       code.empty() ? "" : " ", code);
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
  co_return reword(
      assumed.error(),
      "the web identity was not accepted: {}; check AWS_WEB_IDENTITY_TOKEN_FILE and AWS_ROLE_ARN",
      assumed.error().message);
}

Task<Result<Credentials>> Identity::azure_credentials(EventLoop& loop, Deadline deadline,
                                                      std::string bucket) {
  const AzureLogin& login = config_.azure_login(parse_container(bucket).value_or(Container()).account);
  if (!login.principal) co_return Credentials();
  const ServicePrincipal& principal = *login.principal;
  CredentialCache* cache = nullptr;
  {
    const std::scoped_lock lock(clients_mutex_);
    cache = &of_principals_.try_emplace(principal.client_id + principal.token_url.text(), kOwnCredentialsMs)
                 .first->second;
  }
  if (auto cached = cache->get("", now_ms())) co_return *std::move(cached);
  auto fetched = co_await request_azure_token({runtime_, client_, loop, deadline}, principal,
                                              "fs.azure.account.oauth2.client.id");
  co_return cache->update("", std::move(fetched), now_ms());
}

Task<Result<Credentials>> Identity::server_credentials(EventLoop& loop, Deadline deadline,
                                                       std::string bucket) {
  if (config_.credentials) co_return *config_.credentials;
  if (config_.kind == StoreKind::kAzure)
    co_return co_await azure_credentials(loop, deadline, std::move(bucket));
  const bool is_gcs = config_.kind == StoreKind::kGcs;
  if (is_gcs && config_.gcs.key_file.empty() && !config_.gcs.metadata_server) co_return Credentials();
  if (auto cached = own_.get("", now_ms())) co_return *std::move(cached);
  auto fetch = is_gcs                 ? request_gcs_token({runtime_, client_, loop, deadline}, config_.gcs)
               : config_.web_identity ? assume_web_identity(loop, *config_.web_identity, deadline)
                                      : client_.find_credentials(loop, deadline);
  auto fetched = co_await std::move(fetch);
  co_return own_.update("", std::move(fetched), now_ms());
}

Identity::TokenRequest Identity::root_token_request(const std::vector<Location>& roots) const {
  return {.form = scoped_token_form("client", read_only_policy(roots, config_)),
          .may_use_session_token = !can_assume_role()};
}

// AWS needs a role for AssumeRole. MinIO has no GetFederationToken, and needs no role.
std::string Identity::scoped_token_form(std::string_view principal, const std::string& policy) const {
  const std::string name = session_name(principal);
  const std::string form = can_assume_role() ? "Action=AssumeRole" + form_field("RoleSessionName", name) +
                                                   form_field("RoleArn", config_.role_arn)
                                             : "Action=GetFederationToken" + form_field("Name", name);
  return form + form_field("Policy", policy);
}

Task<Result<fs::AccessToken>> Identity::client_token(EventLoop& loop, std::vector<Location> roots,
                                                     Deadline deadline) {
  return issue(loop, root_token_request(roots), roots.front().scheme, deadline);
}

Task<Result<fs::AccessToken>> Identity::scoped_token(EventLoop& loop, fs::TokenScope scope,
                                                     Deadline deadline) {
  const std::string policy = scoped_policy(scope, config_);
  if (policy.empty()) co_return fs::AccessToken();
  if (is_too_large(policy)) {
    co_return make_error(ErrorCode::kRecordTooLarge, "{} rejects a session policy of {} bytes as too large",
                         config_.sts_endpoint.url(), policy.size());
  }
  TokenRequest request{scoped_token_form(scope.principal, policy), policy};
  co_return co_await issue(loop, std::move(request),
                           config_.roots.empty() ? std::string(object_store(config_.kind).schemes[0])
                                                 : config_.roots.front().scheme,
                           deadline);
}

bool Identity::is_too_large(const std::string& policy) const {
  const std::scoped_lock lock(clients_mutex_);
  const auto found = too_large_.find(policy);
  return found != too_large_.end() && now_ms() - found->second < kTooLargeMemoryMs;
}

Status Identity::token_status() const {
  const std::scoped_lock lock(clients_mutex_);
  return token_status_;
}

std::string Identity::token_risk() const {
  const std::scoped_lock lock(clients_mutex_);
  if (unrestricted_.empty() || read_only_clients_) return {};
  return fmt::format(
      "clients get S3 tokens with the server's own permissions, so they can delete data and backups: {}",
      unrestricted_);
}

void Identity::set_read_only_clients(bool read_only) {
  const std::scoped_lock lock(clients_mutex_);
  if (read_only_clients_.exchange(read_only) == read_only) return;
  for_clients_.clear();
  recheck_risk_ms_ = 0;
}

Task<Status> Identity::probe_token(EventLoop& loop, Deadline deadline) {
  const fs::TokenScope scope{"probe", {}, {config_.roots.front().uri()}};
  TokenRequest request = config_.scoped_tokens
                             ? TokenRequest{scoped_token_form(scope.principal, scoped_policy(scope, config_))}
                             : root_token_request(config_.roots);
  STROM_CO_TRY(co_await request_token(loop, std::move(request), deadline));
  co_return Status();
}

Task<void> Identity::retry_token(EventLoop& loop, Deadline deadline) {
  TokenRequest request;
  {
    const std::scoped_lock lock(clients_mutex_);
    request = failed_request_;
    if (request.form.empty() && now_ms() >= recheck_risk_ms_) request = unrestricted_request_;
  }
  if (!request.form.empty()) (void)co_await request_token(loop, std::move(request), deadline);
}

Task<Result<Identity::IssuedToken>> Identity::fetch_token(EventLoop& loop, TokenRequest request,
                                                          Deadline deadline) {
  if (config_.azure_reader) {
    auto token = co_await request_azure_token({runtime_, client_, loop, deadline}, *config_.azure_reader,
                                              "strom.azure.reader.client-id");
    if (!token.ok()) co_return no_client_token(config_, token.error());
    co_return IssuedToken{*std::move(token)};
  }
  const auto own = co_await server_credentials(loop, deadline);
  if (!own.ok()) co_return no_client_token(config_, own.error());
  // AWS accepts GetFederationToken and GetSessionToken only with long-term keys.
  if (!can_assume_role() && !own->session_token.empty()) {
    co_return make_error(ErrorCode::kStorage, Cause::kDenied,
                         "the server has temporary AWS credentials, which need a reader role to issue S3 "
                         "tokens; set s3.assumed.role.arn to a role that can only read");
  }
  std::string_view unrestricted;
  if (!config_.session_policies && config_.role_arn.empty() && !config_.sts_endpoint.is_aws()) {
    unrestricted = kPoliciesIgnored;
    if (read_only_clients_) co_return token_withheld(unrestricted);
  }
  auto fetched = co_await call_sts(loop, std::move(request.form), *own, deadline);
  if (request.may_use_session_token && fetched.cause() == Cause::kDenied) {
    unrestricted = kFederationDenied;
    if (read_only_clients_) co_return token_withheld(unrestricted);
    fetched = co_await call_sts(loop, "Action=GetSessionToken", *own, deadline);
  }
  if (!fetched.ok()) co_return no_client_token(config_, fetched.error());
  // The option may have changed during the request.
  if (!unrestricted.empty() && read_only_clients_) co_return token_withheld(unrestricted);
  co_return IssuedToken{*std::move(fetched), unrestricted};
}

Task<Result<Credentials>> Identity::request_token(EventLoop& loop, TokenRequest request, Deadline deadline) {
  const auto issued = co_await fetch_token(loop, request, deadline);
  if (issued.ok()) record_risk(request, issued->unrestricted);
  if (!deadline.stopped()) record_outcome(std::move(request), issued.ok() ? Status() : issued.error());
  if (!issued.ok()) co_return issued.error();
  co_return issued->credentials;
}

void Identity::record_risk(TokenRequest request, std::string_view unrestricted) {
  const std::scoped_lock lock(clients_mutex_);
  if (unrestricted_.empty() && !unrestricted.empty())
    log_warn("s3", "client tokens have the server's own permissions reason={}", unrestricted);
  // No cached token may outlast the report of its risk.
  if (!unrestricted_.empty() && unrestricted.empty()) for_clients_.clear();
  unrestricted_ = unrestricted;
  unrestricted_request_ = unrestricted.empty() ? TokenRequest() : std::move(request);
  recheck_risk_ms_ = now_ms() + kRiskRecheckMs;
}

void Identity::record_outcome(TokenRequest request, Status outcome) {
  const std::scoped_lock lock(clients_mutex_);
  if (outcome.code() == ErrorCode::kRecordTooLarge && !request.narrowable_policy.empty()) {
    log_warn("s3", "session policy is too large, narrowing the token policy_bytes={} reason={}",
             request.narrowable_policy.size(), outcome.error().message);
    if (too_large_.size() >= kMaxCachedTokens)
      too_large_.erase(std::ranges::min_element(too_large_, {}, [](const auto& one) { return one.second; }));
    too_large_[request.narrowable_policy] = now_ms();
    if (request.form != failed_request_.form) return;
    outcome = Status();  // STS responds again
  }
  const std::string_view store = object_store(config_.kind).name;
  if (outcome.ok() && !token_status_.ok()) log_info("s3", "clients can download from {} again", store);
  if (!outcome.ok() && (token_status_.ok() || token_status_.error().message != outcome.error().message)) {
    log_warn("s3",
             "clients cannot download from {}; the server reads remote logs for them unless "
             "strom.remote.read-through is false reason={}",
             store, outcome.error().message);
  }
  failed_request_ = outcome.ok() ? TokenRequest() : std::move(request);
  token_status_ = std::move(outcome);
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

Task<Result<fs::AccessToken>> Identity::issue(EventLoop& loop, TokenRequest request, std::string scheme,
                                              Deadline deadline) {
  if (!config_.client_tokens) {
    co_return make_error(ErrorCode::kStorage, "clients get no {} token: {}", object_store(config_.kind).name,
                         config_.without_tokens);
  }
  const std::shared_ptr<CredentialCache> cache = client_cache(request.form);
  std::optional<Credentials> credentials = cache->get("", now_ms());
  if (!credentials) {
    auto fetched = co_await request_token(loop, std::move(request), deadline);
    credentials = STROM_CO_TRY(cache->update("", std::move(fetched), now_ms()));
  }
  fs::AccessToken token{.scheme = std::move(scheme),
                        .token = json::print(json::Sorted{{"version", 1},
                                                          {"access_key_id", credentials->access_key},
                                                          {"access_key_secret", credentials->secret_key},
                                                          {"security_token", credentials->session_token}}),
                        .expires_ms = credentials->expires_ms,
                        .settings = token_settings(config_)};
  co_return token;
}

}  // namespace strom::objectstore
