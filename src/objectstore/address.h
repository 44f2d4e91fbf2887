// Addresses of a store and of its objects, and percent-encoding. Pure. Errors never quote the user part of a
// URL, which may hold a secret.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/object_stores.h"
#include "base/result.h"

namespace strom::objectstore {

struct Endpoint {
  bool tls = true;
  std::string host;  // in lower case; an IPv6 address without brackets
  uint16_t port = 443;

  // The value of the Host header.
  std::string authority() const;
  std::string url() const;
  // Whether the host is Amazon's own S3 or STS, and not just any machine on AWS.
  bool is_aws() const;
  // Whether BUCKET.HOST can be a host name.
  bool has_subdomains() const;
  friend bool operator==(const Endpoint&, const Endpoint&) = default;
};

// `[http[s]://]host[:port][/]`. kInvalidConfig.
Result<Endpoint> parse_endpoint(std::string_view text);

struct Url {
  Endpoint endpoint;
  std::string target = "/";  // path and query

  std::string text() const { return endpoint.url() + target; }
};
// `[http[s]://]host[:port][/path]`. kInvalidConfig.
Result<Url> parse_url(std::string_view text);

struct Location {
  std::string scheme;  // one of those in kObjectStores
  std::string bucket;  // on Azure, CONTAINER@ACCOUNT.dfs.DOMAIN
  std::string key;     // without leading, trailing or repeated slashes; empty for the bucket itself

  StoreKind kind() const;
  std::string uri() const;
  // What the keys below it begin with.
  std::string prefix() const { return key.empty() ? key : key + "/"; }
  Location with_key(std::string other) const { return {scheme, bucket, std::move(other)}; }
  friend bool operator==(const Location&, const Location&) = default;
};

// Whether it names S3 proper; see also is_object_uri().
bool is_s3_uri(std::string_view uri);
// `SCHEME://bucket/key`, in which nothing is escaped. kStorage.
Result<Location> parse_location(std::string_view uri);

// The parts of Location::bucket on Azure.
struct Container {
  std::string name;
  std::string account;
  std::string domain;  // such as core.windows.net
};
// Nothing unless the domain is one of Azure's, because a path in a lake's metadata must not be able to send
// the server's token elsewhere.
std::optional<Container> parse_container(std::string_view bucket);

// Percent-encodes a path as Signature Version 4 requires.
std::string encode_path(std::string_view path);

}  // namespace strom::objectstore
