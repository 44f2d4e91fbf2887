#include "iceberg/rest_responses.h"

#include <algorithm>
#include <cctype>

#include "base/strings.h"
#include "iceberg/options.h"
#include "iceberg/rest_options.h"

namespace strom::iceberg {
namespace {

constexpr size_t kMaxCatalogMessage = 500;
constexpr size_t kMaxRemoteOptions = 100;
constexpr size_t kMaxRemoteOptionBytes = size_t{64} << 10;
constexpr size_t kMaxStorageCredentials = 100;

// A JSON parser's own error may quote the text, and with it a secret.
Json response_object(std::string_view body) {
  auto json = parse_json(body);
  if (!json.ok()) throw_malformed("response", "a JSON object");
  return std::move(*json);
}

// Some catalogs send numbers and booleans where the specification has strings, and the reverse.
std::string scalar_text(const Json& value, std::string_view name) {
  if (value.is_structured()) throw_malformed(name, "a string");
  return json::unquoted(value);
}

model::Properties remote_options(const Object& in, const char* member) {
  model::Properties options;
  for (const auto& [key, entry] : in.entries(member)) {
    if (!is_remote_option(key) || entry.is_null()) continue;
    const std::string name = json::print(Json(key.substr(0, 100)));
    const std::string value = scalar_text(entry, name);
    if (value.empty() && key != "prefix" && !key.starts_with(kHeaderPrefix)) continue;
    if (key.size() + value.size() > kMaxRemoteOptionBytes) throw_malformed(name, "at most 64 KiB");
    if (const std::string_view expected = unmet_expectation(key, value); !expected.empty())
      throw_malformed(name, expected);
    if (options.size() == kMaxRemoteOptions) throw_malformed(member, "at most 100 options");
    options.set(key, value);
  }
  if (options.contains(kAccessKeyOption) != options.contains("s3.secret-access-key"))
    throw_malformed(member, "both s3.access-key-id and s3.secret-access-key");
  return options;
}

std::string unmasked_message(std::string_view body) {
  const auto message = guarded("error", [&] {
    const Json json = response_object(body);
    const Json* error = Object(json).find("error");
    const Object in(error != nullptr && error->is_object() ? *error : json);
    std::string text;
    for (const char* member : {"error", "error_description", "message", "Message"}) {
      if (const auto part = in.optional_text(member)) text += (text.empty() ? "" : ": ") + *part;
    }
    return text;
  });
  return message.ok() ? *message : "";
}

// A server may quote only the token of "Bearer TOKEN", or one cookie.
void add_with_words(std::string_view header, std::vector<std::string_view>& secrets) {
  constexpr size_t kShortestSecretWord = 8;
  if (!header.empty()) secrets.push_back(header);
  while (!header.empty()) {
    const std::string_view word = header.substr(0, header.find_first_of(" ;,=\""));
    if (word.size() >= kShortestSecretWord) secrets.push_back(word);
    header.remove_prefix(std::min(word.size() + 1, header.size()));
  }
}

}  // namespace

Result<CatalogConfig> parse_catalog_config(std::string_view body) {
  return guarded("configuration of the Iceberg REST catalog", [&] {
    const Json json = response_object(body);
    const Object in(json);
    CatalogConfig config{remote_options(in, "defaults"), remote_options(in, "overrides"), {}};
    for (const Json& endpoint : in.array("endpoints")) {
      std::string text = scalar_text(endpoint, "endpoints");
      // The first slash of the path is optional here.
      if (const size_t at = text.find(" v1/"); at != std::string::npos) text.insert(at + 1, "/");
      config.endpoints.insert(std::move(text));
    }
    return config;
  });
}

Result<TableAccess> parse_table_access(const Json& body) {
  return guarded("table configuration", [&] {
    const Object in(body);
    TableAccess access{remote_options(in, "config"), {}};
    const Json& credentials = in.array("storage-credentials");
    if (credentials.size() > kMaxStorageCredentials)
      throw_malformed("storage-credentials", "at most 100 entries");
    for (const Json& credential : credentials) {
      model::Properties config = remote_options(Object(credential), "config");
      if (has_store_keys(config)) access.credentials[Object(credential).text("prefix")] = std::move(config);
    }
    return access;
  });
}

Result<IssuedToken> parse_issued_token(std::string_view body) {
  return guarded("token response", [&] {
    const Json json = response_object(body);
    IssuedToken issued{Object(json).text("access_token"), std::nullopt};
    if (issued.token.empty() || issued.token.size() > kMaxRemoteOptionBytes ||
        !unmet_expectation("token", issued.token).empty())
      throw_malformed("access_token", "1 to 65,536 printable characters");
    if (const Json* lifetime = Object(json).find("expires_in")) {
      const std::string text = scalar_text(*lifetime, "expires_in");
      const std::optional<int64_t> seconds = parse_integer(text.substr(0, text.find('.')));
      if (!seconds) throw_malformed("expires_in", "a number of seconds");
      issued.lifetime_s = static_cast<int32_t>(std::clamp<int64_t>(*seconds, 0, INT32_MAX));
    }
    return issued;
  });
}

std::string error_message_of(std::string_view body, const std::vector<std::string>& secrets) {
  std::vector<std::string_view> hidden;
  for (const std::string& secret : secrets) add_with_words(secret, hidden);
  // Masking a part first would leave the rest of a longer secret readable.
  std::ranges::sort(hidden, std::greater(), &std::string_view::size);
  const std::string text = unmasked_message(body);
  std::string masked;
  for (std::string_view rest = text; !rest.empty();) {
    const auto byte = static_cast<unsigned char>(rest.front());
    if (masked.size() >= kMaxCatalogMessage && !is_continuation_byte(static_cast<char>(byte))) break;
    const auto secret =
        std::ranges::find_if(hidden, [&](std::string_view one) { return rest.starts_with(one); });
    if (secret != hidden.end()) {
      masked += "***";
    } else {
      masked += std::iscntrl(byte) != 0 ? ' ' : rest.front();
    }
    rest.remove_prefix(secret != hidden.end() ? secret->size() : 1);
  }
  return masked;
}

}  // namespace strom::iceberg
