// The functions of responses.h that read the errors of all stores and token services.
#include <algorithm>
#include <array>

#include "base/contains.h"
#include "base/strings.h"
#include "json/object.h"
#include "objectstore/config.h"
#include "objectstore/responses.h"

namespace strom::objectstore {
namespace {

constexpr size_t kMaxWordBytes = 64;
constexpr size_t kMaxJsonErrorBytes = 64 << 10;

constexpr auto kRetriedCodes =
    std::to_array<std::string_view>({"SlowDown", "Throttling", "RequestTimeout", "OperationAborted",
                                     "ConditionalRequestConflict", "InternalError", "IDPCommunicationError"});

// The arguments are the members of OptionNames.
struct Advice {
  std::string_view code;
  std::string_view text;
};
constexpr auto kAdvice = std::to_array<Advice>({
    {"InvalidAccessKeyId", "check {2}"},
    {"InvalidClientTokenId", "check {2}"},
    {"SignatureDoesNotMatch", "check {3}"},
    {"AccessDenied", "check the permissions of {2} or of the server's role"},
    {"ExpiredToken", "renew the server's temporary credentials"},
    {"SecurityTokenExpired", "renew the server's temporary credentials"},
    {"NoSuchBucket", "create the bucket, or check remote.data.dir and remote.data.dirs"},
    {"InvalidBucketName", "check remote.data.dir and remote.data.dirs"},
    {"AuthorizationHeaderMalformed", "check {1}"},
    {"InvalidRegion", "check {1}"},
    {"IllegalLocationConstraintException", "check {1}"},
    {"PermanentRedirect", "check {1} and {0}"},
    {"RequestTimeTooSkewed", "check this machine's clock"},
    // Azure.
    {"AuthenticationFailed", "check {3} or the other login, and this machine's clock"},
    {"AuthorizationFailure", "check {3} or the other login, and the account's network rules"},
    {"AuthorizationPermissionMismatch",
     "check that {2} has the role Storage Blob Data Contributor, or that fs.azure.sas.fixed.token has the "
     "permissions rcwdl"},
    {"InvalidAuthenticationInfo", "check that {2} is of the account's tenant"},
    {"KeyBasedAuthenticationNotPermitted", "check {3}, which this account does not accept"},
    {"ContainerNotFound", "create the container, or check remote.data.dir and remote.data.dirs"},
    {"ResourceNotFound", "check the account and the container in remote.data.dir"},
    {"InvalidResourceName", "check remote.data.dir and remote.data.dirs"},
});

// Only short, plain words of a response are quoted.
std::string word_or_empty(const std::string& text) {
  return text.size() <= kMaxWordBytes && percent_encode(text) == text ? text : std::string();
}

// OAuth 2.0 has a word in `error`, and GCS an object.
std::string json_error_code(std::string_view body) {
  if (body.size() > kMaxJsonErrorBytes) return {};
  const json::Sorted document = json::parse_or_null(body);
  const json::Sorted& errors = json::member(json::member(document, "error"), "errors");
  return errors.is_array() && !errors.empty() ? json::text_member(errors.front(), "reason")
                                              : json::text_member(document, "error");
}

// GCS tells little by its codes.
std::string_view advice_for(const Response& response, const std::string& code, StoreKind kind) {
  if (const auto* advice = std::ranges::find(kAdvice, code, &Advice::code); advice != kAdvice.end())
    return advice->text;
  if (kind == StoreKind::kGcs) {
    if (response.status == 401) return "check {2} and {3}";
    if (response.status == 403) return "check that the account of {2} has the role Storage Object User";
    if (response.status == 404) return "create the bucket, or check remote.data.dir and {0}";
  }
  if (!code.empty()) return {};
  return kind == StoreKind::kS3 ? "check s3.endpoint and s3.path-style-access" : "check {0}";
}

}  // namespace

std::string error_code_of(const Response& response) {
  const std::string_view body = as_text(response.body);
  std::string code = response.header("x-ms-error-code");
  if (code.empty()) code = trim(body).starts_with('{') ? json_error_code(body) : xml_text(body, "Code");
  return word_or_empty(code);
}

bool should_retry(const Response& response) {
  if (response.succeeded()) return false;
  if (response.status == 408 || response.status == 429 || (response.status >= 500 && response.status != 501))
    return true;
  return contains(kRetriedCodes, error_code_of(response));
}

std::string describe_failure(const Response& response, StoreKind kind) {
  const std::string code = error_code_of(response);
  std::string text = fmt::format("HTTP {}{}{}", response.status, code.empty() ? "" : " ", code);
  const std::string_view advice = advice_for(response, code, kind);
  if (advice.empty()) return text;
  const OptionNames& names = option_names(kind);
  text += "; " +
          fmt::format(fmt::runtime(advice), names.endpoint, names.region, names.access_key, names.secret_key);
  std::string region = word_or_empty(response.header("x-amz-bucket-region"));
  if (region.empty()) region = word_or_empty(xml_text(as_text(response.body), "Region"));
  if (advice.contains("{1}") && !region.empty()) text += fmt::format(" (the store expects {})", region);
  return text;
}

Cause cause_of(const Response& response) {
  // S3 returns 400 for an expired token.
  if (response.status == 400 || response.status == 401) return Cause::kCredentials;
  if (response.status == 403) return Cause::kDenied;
  return response.status == 405 ? Cause::kUnsupported : Cause::kNone;
}

std::optional<std::string> option_to_check(std::string_view error) {
  const size_t advice = error.rfind("check ");
  if (advice == std::string_view::npos) return std::nullopt;
  size_t begin = std::string_view::npos;
  for (const std::string_view prefix : {"s3.", "fs.", "strom.azure.", "strom.gs.", "remote.data.dir"})
    begin = std::min(begin, error.find(prefix, advice));
  if (begin == std::string_view::npos) return std::nullopt;
  return std::string(error.substr(begin, error.find_first_of(" ,;", begin) - begin));
}

}  // namespace strom::objectstore
