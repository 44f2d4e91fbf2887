#include "objectstore/alibaba_sts.h"

#include <algorithm>

#include <fmt/chrono.h>
#include <fmt/ranges.h>

#include "auth/crypto.h"
#include "base/strings.h"
#include "objectstore/digests.h"

namespace strom::objectstore {

std::string sign_alibaba_form(std::string_view form, std::string_view secret_key) {
  std::vector<std::string_view> fields = split(form, '&');
  std::ranges::sort(fields, {}, [](std::string_view field) { return field.substr(0, field.find('=')); });
  const std::string sorted = fmt::to_string(fmt::join(fields, "&"));
  const std::string signature =
      hmac_sha1(fmt::format("{}&", secret_key), "POST&%2F&" + percent_encode(sorted));
  return sorted + "&Signature=" + percent_encode(auth::to_base64(signature));
}

Request alibaba_sts_request(async::Runtime& runtime, const Endpoint& endpoint, std::string form,
                            Credentials keys) {
  form +=
      "&Version=2015-04-01&DurationSeconds=3600&Format=XML&SignatureMethod=HMAC-SHA1&SignatureVersion=1.0";
  form += "&AccessKeyId=" + percent_encode(keys.access_key);
  if (!keys.session_token.empty()) form += "&SecurityToken=" + percent_encode(keys.session_token);
  Request request{.service = "sts",
                  .endpoint = endpoint,
                  .method = "POST",
                  .target = "/",
                  .headers = {{"content-type", "application/x-www-form-urlencoded"}}};
  request.sign = [&runtime, form = std::move(form), secret = std::move(keys.secret_key)](Request& attempt) {
    const std::string time =
        fmt::format("{:%Y-%m-%dT%H:%M:%S}Z", fmt::gmtime(runtime.clock().wall_ms() / 1000));
    attempt.body =
        Slice::own(sign_alibaba_form(fmt::format("{}&Timestamp={}&SignatureNonce={:016x}{:016x}", form,
                                                 percent_encode(time), runtime.random(), runtime.random()),
                                     secret));
  };
  return request;
}

}  // namespace strom::objectstore
