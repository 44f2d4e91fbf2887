#include "http/gate.h"

#include "auth/access_control.h"
#include "auth/crypto.h"
#include "catalog/bearer_token.h"
#include "client/basic_credentials.h"

namespace strom::http {

using async::Task;

namespace {

// A browser prompts for a Basic challenge, and holds the request meanwhile.
Response login_challenge(std::string_view message, bool prompt = true) {
  Response response = error_response(401, message);
  response.headers.emplace_back("WWW-Authenticate",
                                prompt ? R"(Basic realm="Strom", charset="UTF-8")" : "Reload");
  return response;
}

// A browser adds a remembered password to the requests of every site. Other sites may only link to the
// console.
bool is_cross_site(const Request& request, Access access) {
  const std::string_view site = request.header("sec-fetch-site").value_or("none");
  if (site == "none" || site == "same-origin") return false;
  return access != Access::kPage || request.header("sec-fetch-dest") != "document";
}

}  // namespace

bool is_secured(const serve::Host& host) {
  return host.access.requires_login() || host.access.authorizes() ||
         !host.options.get(option::kSslClientAuthListeners).empty();
}

bool uses_https(const serve::Host& host) {
  const std::string& mode = host.options.get(option::kHttpTls);
  return mode == "auto" ? !host.options.get(option::kSslEnabledListeners).empty() : mode != "false";
}

Gate::Gate(const serve::Host& host, async::EventLoop& loop, OriginPolicy origins)
    : host_(host),
      loop_(loop),
      origins_(std::move(origins)),
      verifier_(is_secured(host) ? host.runtime.make_writer("http-login") : nullptr) {}

Task<std::optional<Response>> Gate::check(Request& request, Access access) {
  if (access == Access::kOpen) co_return std::nullopt;
  const bool metrics = access == Access::kMetrics;
  if (auto refusal = metrics ? std::nullopt : origins_.check(request)) co_return refusal;
  if (verifier_ == nullptr || (metrics && host_.options.get(option::kHttpPublicMetrics)))
    co_return std::nullopt;
  if (is_cross_site(request, access))
    co_return error_response(403, "requests from other web sites are not allowed; open the address directly");
  if (access == Access::kLogin) co_return std::nullopt;
  if (access == Access::kCatalog) {
    const auto header = request.header("authorization");
    if (!header)
      co_return login_challenge(
          "this catalog requires a login; give the engine USER:PASSWORD as its OAuth2 credential");
    if (const auto token = client::authorization_token(*header, "Bearer"))
      co_return accept_token(request, *token);
  }
  if (auto refusal = co_await log_in(request)) co_return refusal;
  if (!metrics) co_return std::nullopt;
  const Status allowed = host_.access.authorize(*request.user, auth::Operation::kDescribe,
                                                auth::Resource::cluster(), "/metrics");
  if (allowed.ok()) co_return std::nullopt;
  co_return error_response(403, allowed.error().message);
}

std::optional<Response> Gate::accept_token(Request& request, std::string_view token) {
  const auto login = catalog::log_in_with_token(host_.access, {"HTTP", request.peer, ""}, token,
                                                host_.runtime.clock().wall_ms());
  if (login.ok()) {
    request.user = std::make_shared<const auth::Session>(login->session);
    return std::nullopt;
  }
  if (login.code() == ErrorCode::kRetriableAuthenticate) return error_response(429, login.error().message);
  Response response = error_response(401, login.error().message);
  response.headers.emplace_back("WWW-Authenticate", R"(Bearer realm="Strom", error="invalid_token")");
  return response;
}

Task<std::optional<Response>> Gate::log_in(Request& request) {
  const auto header = request.header("authorization");
  if (!header) co_return login_challenge("this server requires a login; use HTTP Basic authentication");
  const uint64_t generation = host_.access.generation();
  if (KnownLogin* known = request.known_login) {
    if (known->generation == generation && auth::equal_in_constant_time(known->authorization, *header)) {
      request.user = known->user;
      co_return std::nullopt;
    }
    // Otherwise the clients behind a proxy could test guesses against it during a lockout.
    *known = {};
  }
  const auto given = client::parse_basic_credentials(*header);
  if (!given) co_return login_challenge("invalid Authorization header; expected Basic BASE64(user:password)");
  auto session = co_await async::run_on(*verifier_, loop_, [this, &request, &given] {
    return host_.access.log_in("HTTP", request.peer, given->user, given->password);
  });
  if (session.code() == ErrorCode::kRetriableAuthenticate)
    co_return error_response(429, session.error().message);
  const bool from_script = request.header("sec-fetch-dest") == "empty";  // the console then asks for a reload
  if (!session.ok()) co_return login_challenge(session.error().message, !from_script);
  request.user = std::make_shared<const auth::Session>(*std::move(session));
  if (request.known_login != nullptr) *request.known_login = {std::string(*header), generation, request.user};
  co_return std::nullopt;
}

}  // namespace strom::http
