#include "s3/identity.h"

#include <nlohmann/json.hpp>

#include "s3/responses.h"

namespace strom::s3 {

using async::Deadline;
using async::EventLoop;
using async::Task;

namespace {

constexpr size_t kMaxTokenFileBytes = 64 << 10;

std::string dump(const nlohmann::json& json) {
  return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

// A session policy only takes permissions away: the session has those that the role has too.
std::string read_only_policy(const std::vector<Location>& roots, const Config& config) {
  std::string_view partition = "aws";
  if (config.region.starts_with("cn-")) partition = "aws-cn";
  if (config.region.starts_with("us-gov-")) partition = "aws-us-gov";
  std::vector<std::string> buckets;
  std::vector<std::string> objects;
  for (const Location& root : roots) {
    buckets.push_back(fmt::format("arn:{}:s3:::{}", partition, root.bucket));
    objects.push_back(fmt::format("{}/{}*", buckets.back(), root.prefix()));
  }
  const auto allow = [](const std::vector<std::string>& actions, const std::vector<std::string>& resources) {
    return nlohmann::json{{"Effect", "Allow"}, {"Action", actions}, {"Resource", resources}};
  };
  // Hadoop's S3A probes the bucket, and lists to tell files from directories.
  std::vector<nlohmann::json> statements = {allow({"s3:GetObject"}, objects),
                                            allow({"s3:ListBucket", "s3:GetBucketLocation"}, buckets)};
  if (config.sts_endpoint.is_aws()) statements.push_back(allow({"kms:Decrypt"}, {"*"}));
  return dump({{"Version", "2012-10-17"}, {"Statement", statements}});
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
Task<Result<Credentials>> Identity::issue(EventLoop& loop, std::string policy, Deadline deadline) {
  Credentials own = STROM_CO_TRY(co_await server_credentials(loop, deadline));
  std::string form = "Action=GetSessionToken";
  if (!config_.role_arn.empty() || !config_.sts_endpoint.is_aws()) {
    form = "Action=AssumeRole&RoleSessionName=strom-client" + form_field("RoleArn", config_.role_arn) +
           form_field("Policy", policy);
  }
  co_return co_await call_sts(loop, std::move(form), std::move(own), deadline);
}

Task<Result<fs::AccessToken>> Identity::client_token(EventLoop& loop, std::vector<Location> roots,
                                                     Deadline deadline) {
  const std::string policy = read_only_policy(roots, config_);
  std::optional<Credentials> credentials = for_clients_.get(policy, now_ms());
  if (!credentials) {
    auto fetched = co_await issue(loop, policy, deadline);
    fetched = for_clients_.update(policy, std::move(fetched), now_ms());
    if (!fetched.ok()) {
      co_return make_error(fetched.code(),
                           "failed to get an S3 token for clients: {}; check s3.assumed.role.arn and "
                           "s3.assumed.role.sts.endpoint",
                           fetched.error().message);
    }
    credentials = *std::move(fetched);
  }
  // Java clients read the first spelling of the region; Hadoop, Rust and Python the second.
  fs::AccessToken token{.scheme = roots.front().scheme,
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
