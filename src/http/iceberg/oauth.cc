// The token endpoint: OAuth2's client credentials grant (RFC 6749) with a user's name and password, and the
// exchange of a token for a fresh one (RFC 8693), with which Java's client stays logged in.
#include "catalog/bearer_token.h"
#include "client/basic_credentials.h"
#include "http/iceberg/handlers.h"

namespace strom::http::iceberg {

namespace {

constexpr std::string_view kTokenExchange = "urn:ietf:params:oauth:grant-type:token-exchange";

Response oauth_error(int status, std::string_view code, std::string_view description) {
  Response response = json_response({{"error", code}, {"error_description", description}});
  response.status = status;
  if (status == 401) response.headers.emplace_back("WWW-Authenticate", R"(Basic realm="Strom")");
  return response;
}

Response token_response(std::string_view token) {
  return json_response({{"access_token", token},
                        {"token_type", "bearer"},
                        {"expires_in", catalog::kTokenLifetimeSeconds},
                        {"issued_token_type", "urn:ietf:params:oauth:token-type:access_token"}});
}

std::optional<client::BasicCredentials> client_credentials(const Request& request, const Request& form) {
  const auto id = form.parameter("client_id");
  const auto secret = form.parameter("client_secret");
  if (id && secret) return client::BasicCredentials{std::string(*id), std::string(*secret)};
  return client::parse_basic_credentials(request.header("authorization").value_or(""));
}

}  // namespace

async::Task<Response> issue_token(const Request& request, Context context) {
  // A form is encoded like a query.
  Request form;
  form.set_target("/?" + request.body);
  const auto grant = form.parameter("grant_type");
  if (grant != "client_credentials" && grant != kTokenExchange) {
    co_return oauth_error(400, grant ? "unsupported_grant_type" : "invalid_request",
                          "expected a form with grant_type=client_credentials");
  }
  async::Worker* verifier = context.gate.verifier();
  if (verifier == nullptr) co_return token_response("anonymous");
  const auto given = client_credentials(request, form);
  const auto subject = grant == kTokenExchange ? form.parameter("subject_token") : std::nullopt;
  if (!given && !subject) {
    co_return oauth_error(401, "invalid_client",
                          "expected a user name as client_id and its password as client_secret");
  }
  // A client that asks for another user's token must not silently get one with its own rights.
  if (given && subject &&
      catalog::BearerToken::parse(*subject).value_or(catalog::BearerToken()).user != given->user)
    co_return oauth_error(400, "invalid_grant", "subject_token is not a token of this user");
  const auto login = co_await async::run_on(*verifier, context.loop, [&] {
    auth::AccessControl& access = context.host.access;
    const int64_t now_ms = context.host.runtime.clock().wall_ms();
    return given ? catalog::log_in_with_password(access, {"HTTP", request.peer, given->user}, given->password,
                                                 now_ms)
                 : catalog::log_in_with_token(access, {"HTTP", request.peer, ""}, *subject, now_ms);
  });
  if (login.ok() && login->token.empty())
    co_return oauth_error(400, "invalid_grant",
                          "the token can no longer be renewed; log in with the password");
  if (login.ok()) co_return token_response(login->token);
  co_return oauth_error(login.code() == ErrorCode::kRetriableAuthenticate ? 429 : 401, "invalid_client",
                        login.error().message);
}

}  // namespace strom::http::iceberg
