// Reads the XML responses of stores and token services: listings, credentials and the parts that all
// protocols share. Pure. The XML has a fixed, flat shape, so elements are found by name; errors never quote a
// body, which may hold a secret. failures.cc has the functions for errors.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "objectstore/transport.h"

namespace strom::objectstore {

// The unescaped text of the first element of that name; empty if there is none.
std::string xml_text(std::string_view xml, std::string_view name);
// The contents of all elements of that name, which has no attributes.
std::vector<std::string_view> xml_elements(std::string_view xml, std::string_view name);
std::string xml_escape(std::string_view text);

// `2024-03-01T12:00:00[.123]Z`, as milliseconds since the epoch.
std::optional<int64_t> parse_timestamp(std::string_view text);

struct ListedObject {
  std::string key;
  uint64_t size = 0;
  int64_t modified_ms = 0;
  uint64_t etag_hash = 0;  // It is 0 if the listing has no ETag.
  // It must be deleted after what it contains. Only Azure has such objects.
  bool is_directory = false;
};

// One page of a listing.
struct Listing {
  std::vector<ListedObject> objects;
  std::vector<std::string> prefixes;
  std::string next_token;  // empty on the last page
};
// Version 1 of ListObjects continues at a marker, and version 2 with a token.
enum class Paging : uint8_t { kTokens, kMarkers };
Result<Listing> parse_listing(std::string_view xml, Paging paging = Paging::kTokens);

// Of AssumeRole, AssumeRoleWithWebIdentity or GetSessionToken, also in Alibaba's form.
Result<Credentials> parse_credentials(std::string_view xml);

// Whether it can be the value of a header: printable ASCII without blanks.
bool is_token_text(std::string_view text);

// `bytes FIRST-LAST/SIZE`
struct ContentRange {
  uint64_t first = 0;
  uint64_t last = 0;
  uint64_t size = 0;
};
std::optional<ContentRange> parse_content_range(std::string_view text);

// Such as "NoSuchKey", "BlobNotFound", "notFound" or "invalid_client"; empty if the response has none.
std::string error_code_of(const Response& response);
// Throttling, and errors of the store itself.
bool should_retry(const Response& response);
// The status and error code, and the option to check.
std::string describe_failure(const Response& response, StoreKind kind = StoreKind::kS3);
Cause cause_of(const Response& response);
// Returns the option that the advice in a message of this module names, as in "check s3.secret-key".
std::optional<std::string> option_to_check(std::string_view error);

}  // namespace strom::objectstore
