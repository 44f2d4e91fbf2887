// Addresses of a store and of its objects, and percent-encoding. Pure. Errors never quote the user part of a
// URL, which may hold a secret.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace strom::s3 {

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

struct Location {
  std::string scheme;  // "s3" or "s3a"
  std::string bucket;
  std::string key;  // without leading, trailing or repeated slashes; empty for the bucket itself

  std::string uri() const;
  // What the keys below it begin with.
  std::string prefix() const { return key.empty() ? key : key + "/"; }
  Location with_key(std::string other) const { return {scheme, bucket, std::move(other)}; }
  friend bool operator==(const Location&, const Location&) = default;
};

bool is_s3_uri(std::string_view uri);
// `s3://bucket/key`, in which nothing is escaped. kStorage.
Result<Location> parse_location(std::string_view uri);

// Percent-encodes a path as Signature Version 4 requires.
std::string encode_path(std::string_view path);

}  // namespace strom::s3
