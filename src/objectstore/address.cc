#include "objectstore/address.h"

#include <algorithm>
#include <array>

#include "base/contains.h"
#include "base/options_value.h"
#include "base/parse_integer.h"
#include "base/strings.h"

namespace strom::objectstore {
namespace {

constexpr size_t kMaxKeyBytes = 1024;
constexpr auto kAzureDomains = std::to_array<std::string_view>(
    {"core.windows.net", "core.chinacloudapi.cn", "core.usgovcloudapi.net", "fabric.microsoft.com"});

bool is_alphanumeric(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

bool consists_of(std::string_view text, std::string_view punctuation) {
  return !text.empty() &&
         std::ranges::all_of(text, [&](char c) { return is_alphanumeric(c) || punctuation.contains(c); });
}

// Such as eu-west-1 or us-gov-east-1.
bool is_aws_region(std::string_view label) {
  const size_t number = label.find_first_of("0123456789");
  return number != std::string_view::npos && std::ranges::count(label.substr(0, number), '-') >= 2 &&
         label.find_first_not_of("0123456789", number) == std::string_view::npos;
}

Status check_bucket(const Location& location, std::string_view uri) {
  const ObjectStore& store = object_store(location.kind());
  if (store.kind == StoreKind::kAzure) {
    if (parse_container(location.bucket)) return {};
    return make_error(ErrorCode::kStorage,
                      "invalid container in {}; expected {}, with the names in lower case",
                      location.bucket.contains(':') ? "the URI" : uri, store.example_uri);
  }
  if (location.bucket.contains(':') || location.bucket.contains('@')) {
    return make_error(
        ErrorCode::kStorage, "the {} URI contains a port or credentials; expected {}, with the rest in {}",
        store.name, store.example_uri,
        store.kind == StoreKind::kS3 ? std::string("s3.endpoint, s3.access-key and s3.secret-key")
                                     : fmt::format("the {}* options", store.fluss_prefix));
  }
  if (consists_of(location.bucket, "-._") && is_alphanumeric(location.bucket.front())) return {};
  return make_error(ErrorCode::kStorage, "invalid bucket name in {}; expected {}", uri, store.example_uri);
}

}  // namespace

std::string Endpoint::authority() const {
  const std::string name = host.contains(':') ? "[" + host + "]" : host;
  return port == (tls ? 443 : 80) ? name : fmt::format("{}:{}", name, port);
}

std::string Endpoint::url() const { return (tls ? "https://" : "http://") + authority(); }

// [PREFIX.]SERVICE[.dualstack][.REGION][.vpce].DOMAIN. Customers choose only the prefix, so the name is read
// from its end: a load balancer may be called s3-1.eu-west-1.elb.amazonaws.com.
bool Endpoint::is_aws() const {
  std::string_view rest = host;
  if (rest.ends_with('.')) rest.remove_suffix(1);
  const auto take = [&rest](std::string_view suffix) {
    const bool found = rest.ends_with(suffix);
    if (found) rest.remove_suffix(suffix.size());
    return found;
  };
  const auto last_label = [&rest] { return rest.substr(rest.rfind('.') + 1); };
  if (!take(".amazonaws.com") && !take(".amazonaws.com.cn") && !take(".api.aws")) return false;
  take(".vpce");
  if (is_aws_region(last_label())) take(fmt::format(".{}", last_label()));
  take(".dualstack");
  const std::string_view service = last_label();
  return service == "s3" || service.starts_with("s3-") || service == "sts" || service == "sts-fips";
}

bool Endpoint::has_subdomains() const {
  return host.contains('.') && !host.contains(':') &&
         host.find_first_not_of("0123456789.") != std::string::npos;
}

Result<Endpoint> parse_endpoint(std::string_view text) {
  if (text.contains('@')) {
    return make_error(ErrorCode::kInvalidConfig,
                      "the URL contains credentials; set them in the store's options, such as s3.access-key "
                      "and s3.secret-key");
  }
  Error invalid =
      make_error(ErrorCode::kInvalidConfig, "invalid URL '{}'; expected http[s]://host[:port]", text);
  const std::string lower = to_lower(text);
  std::string_view rest = lower;
  Endpoint endpoint;
  if (rest.starts_with("http://")) endpoint = {.tls = false, .port = 80};
  if (!endpoint.tls || rest.starts_with("https://")) rest.remove_prefix(rest.find("//") + 2);
  if (rest.ends_with('/')) rest.remove_suffix(1);
  if (const size_t colon = rest.rfind(':'); colon != std::string_view::npos && !rest.ends_with(']')) {
    endpoint.port = parse_integer<uint16_t>(rest.substr(colon + 1)).value_or(0);
    if (endpoint.port == 0) return invalid;
    rest = rest.substr(0, colon);
  }
  const bool ipv6 = rest.starts_with('[') && rest.ends_with(']');
  if (ipv6) rest = rest.substr(1, rest.size() - 2);
  if (!consists_of(rest, ipv6 ? ":." : "-._")) return invalid;
  endpoint.host = rest;
  return endpoint;
}

Result<Url> parse_url(std::string_view text) {
  const size_t host = text.contains("://") ? text.find("://") + 3 : 0;
  const size_t path = std::min(text.find('/', host), text.size());
  Url url{STROM_TRY(parse_endpoint(text.substr(0, path)))};
  if (path < text.size()) url.target = text.substr(path);
  if (consists_of(url.target, "-._~/%?&=:+,")) return url;
  return make_error(ErrorCode::kInvalidConfig, "invalid path in the URL of {}", url.endpoint.url());
}

StoreKind Location::kind() const { return store_kind_of(scheme + ":").value_or(StoreKind::kS3); }

std::string Location::uri() const { return scheme + "://" + bucket + (key.empty() ? "" : "/") + key; }

bool is_s3_uri(std::string_view uri) { return store_kind_of(uri) == StoreKind::kS3; }

std::optional<Container> parse_container(std::string_view bucket) {
  const size_t at = bucket.find('@');
  const size_t dot = bucket.find('.', at);
  if (dot == std::string_view::npos) return std::nullopt;
  std::string_view domain = bucket.substr(dot + 1);
  if (!domain.starts_with("dfs.") && !domain.starts_with("blob.")) return std::nullopt;
  domain.remove_prefix(domain.find('.') + 1);
  Container container{std::string(bucket.substr(0, at)), std::string(bucket.substr(at + 1, dot - at - 1)),
                      std::string(domain)};
  if (!consists_of(container.name, "-") || !consists_of(container.account, "") ||
      to_lower(bucket) != bucket || !contains(kAzureDomains, domain))
    return std::nullopt;
  return container;
}

Result<Location> parse_location(std::string_view uri) {
  const std::optional<StoreKind> kind = store_kind_of(uri);
  const ObjectStore& store = object_store(kind.value_or(StoreKind::kS3));
  if (!kind || !uri.substr(uri.find(':')).starts_with("://"))
    return make_error(ErrorCode::kStorage, "invalid {} URI; expected {}", store.name, store.example_uri);
  Location location{.scheme = std::string(uri.substr(0, uri.find(':')))};
  const std::string_view rest = uri.substr(location.scheme.size() + 3);
  location.bucket = rest.substr(0, rest.find('/'));
  STROM_TRY(check_bucket(location, uri));
  for (const char c : rest.substr(location.bucket.size())) {
    if (c != '/' || (!location.key.empty() && !location.key.ends_with('/'))) location.key += c;
  }
  if (location.key.ends_with('/')) location.key.pop_back();
  // Proxies and some stores resolve these segments, and would reach another object.
  if (const std::string path = "/" + location.key + "/"; path.contains("/../") || path.contains("/./"))
    return make_error(ErrorCode::kStorage, "invalid {} URI {}: it has a '.' or '..' segment", store.name,
                      uri);
  if (location.key.size() > kMaxKeyBytes) {
    return make_error(ErrorCode::kStorage, "the key of {} has {} bytes, expected at most {}", uri,
                      location.key.size(), kMaxKeyBytes);
  }
  return location;
}

std::string encode_path(std::string_view path) { return percent_encode(path, "-._~/"); }

}  // namespace strom::objectstore
