#include "webclient/http.h"

#include <cstdlib>
#include <memory>
#include <mutex>

#include <curl/curl.h>

namespace strom::webclient {
namespace {

constexpr size_t kMaxResponseBytes = size_t{64} << 20;
constexpr long kConnectTimeoutSeconds = 10;

using CurlHandle = std::unique_ptr<CURL, decltype(&curl_easy_cleanup)>;

// Keeps one handle between requests, and with it the open connection.
struct IdleHandle {
  std::mutex mutex;
  CurlHandle handle{nullptr, curl_easy_cleanup};

  CurlHandle exchange(CURL* other) {
    CurlHandle result(other, curl_easy_cleanup);
    const std::scoped_lock lock(mutex);
    handle.swap(result);
    return result;
  }
};

size_t append_to_body(char* data, size_t /*item_size*/, size_t size, void* target) {
  auto& body = *static_cast<std::string*>(target);
  if (body.size() + size > kMaxResponseBytes) return 0;
  body.append(data, size);
  return size;
}

Result<HttpResponse> perform(CURL* curl, const HttpRequest& request) {
  curl_slist* headers = curl_slist_append(nullptr, "Expect:");
  for (const std::string& header : request.headers) headers = curl_slist_append(headers, header.c_str());
  HttpResponse response;
  curl_easy_setopt(curl, CURLOPT_URL, request.url.c_str());
  curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "http,https");
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
  curl_easy_setopt(curl, CURLOPT_USERAGENT, "strom");
  curl_easy_setopt(curl, CURLOPT_ACCEPT_ENCODING, "");
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, kConnectTimeoutSeconds);
  curl_easy_setopt(curl, CURLOPT_TIMEOUT, static_cast<long>(request.timeout.count()));
  if (!request.ca_path.empty()) {
    curl_easy_setopt(curl, CURLOPT_CAINFO, request.ca_path.c_str());
    curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
  } else if (const char* bundle = std::getenv("SSL_CERT_FILE"); bundle != nullptr && *bundle != '\0') {
    curl_easy_setopt(curl, CURLOPT_CAINFO, bundle);
  }
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, append_to_body);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &response.body);
  if (request.deletes) curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method());
  if (request.body) {
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body->size()));
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body->c_str());
  }
  const CURLcode code = curl_easy_perform(curl);
  long status = 0;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
  curl_off_t retry_after = 0;
  curl_easy_getinfo(curl, CURLINFO_RETRY_AFTER, &retry_after);
  response.retry_after_s = retry_after;
  curl_easy_reset(curl);
  curl_slist_free_all(headers);
  if (code == CURLE_WRITE_ERROR) return make_error(ErrorCode::kNetwork, "the response exceeds 64 MiB");
  if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE)
    return Error{ErrorCode::kNetwork, curl_easy_strerror(code), Cause::kTls};
  if (code != CURLE_OK) return Error{ErrorCode::kNetwork, curl_easy_strerror(code)};
  response.status = static_cast<int>(status);
  return response;
}

}  // namespace

HttpClient make_http_client() {
  return [idle = std::make_shared<IdleHandle>()](const HttpRequest& request) -> Result<HttpResponse> {
    static const CURLcode kInitialized = curl_global_init(CURL_GLOBAL_DEFAULT);
    CurlHandle curl = idle->exchange(nullptr);
    if (!curl && kInitialized == CURLE_OK) curl.reset(curl_easy_init());
    if (!curl) return make_error(ErrorCode::kNetwork, "failed to initialize libcurl");
    auto response = perform(curl.get(), request);
    idle->exchange(curl.release());
    return response;
  };
}

}  // namespace strom::webclient
