#include "objectstore/responses.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>

#include "base/strings.h"

namespace strom::objectstore {
namespace {

using Pair = std::pair<std::string_view, std::string_view>;

constexpr std::string_view kRangeUnit = "bytes ";

constexpr std::array<Pair, 7> kEntities = {{{"&amp;", "&"},
                                            {"&lt;", "<"},
                                            {"&gt;", ">"},
                                            {"&quot;", "\""},
                                            {"&apos;", "'"},
                                            {"&#34;", "\""},
                                            {"&#39;", "'"}}};

// Removes the next element of that name from `xml`, with all before it, and returns its content.
std::optional<std::string_view> take_element(std::string_view& xml, std::string_view name) {
  const std::string open = fmt::format("<{}>", name);
  const size_t begin = xml.find(open);
  const size_t end = xml.find(fmt::format("</{}>", name), begin);
  if (end == std::string_view::npos) return std::nullopt;
  const std::string_view content = xml.substr(begin + open.size(), end - begin - open.size());
  xml.remove_prefix(end + open.size() + 1);
  return content;
}

// Removes a decimal number and the text `after` it from the start of `text`.
template <class T>
bool take_number(std::string_view& text, T& number, std::string_view after) {
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
  if (parsed.ec != std::errc()) return false;
  text.remove_prefix(static_cast<size_t>(parsed.ptr - text.data()));
  if (!text.starts_with(after)) return false;
  text.remove_prefix(after.size());
  return true;
}

Error malformed(std::string_view what) {
  return make_error(ErrorCode::kStorage, "the response is not a valid {}", what);
}

}  // namespace

std::string xml_text(std::string_view xml, std::string_view name) {
  std::string_view content = take_element(xml, name).value_or("");
  std::string text;
  while (!content.empty()) {
    const auto* entity =
        content.front() != '&' ? kEntities.end() : std::ranges::find_if(kEntities, [&](const Pair& one) {
          return content.starts_with(one.first);
        });
    text += entity == kEntities.end() ? content.substr(0, 1) : entity->second;
    content.remove_prefix(entity == kEntities.end() ? 1 : entity->first.size());
  }
  return text;
}

std::vector<std::string_view> xml_elements(std::string_view xml, std::string_view name) {
  std::vector<std::string_view> elements;
  while (const auto element = take_element(xml, name)) elements.push_back(*element);
  return elements;
}

std::string xml_escape(std::string_view text) {
  std::string escaped;
  for (size_t i = 0; i < text.size(); ++i) {
    const auto* entity = std::ranges::find(kEntities, text.substr(i, 1), &Pair::second);
    escaped += entity == kEntities.end() ? text.substr(i, 1) : entity->first;
  }
  return escaped;
}

std::optional<int64_t> parse_timestamp(std::string_view text) {
  namespace chrono = std::chrono;
  uint16_t year = 0;
  uint8_t month = 0;
  uint8_t day = 0;
  uint8_t hour = 0;
  uint8_t minute = 0;
  uint8_t second = 0;
  if (!take_number(text, year, "-") || !take_number(text, month, "-") || !take_number(text, day, "T") ||
      !take_number(text, hour, ":") || !take_number(text, minute, ":") || !take_number(text, second, "")) {
    return std::nullopt;
  }
  int millis = 0;
  if (text.starts_with('.')) {
    text.remove_prefix(1);
    for (int scale = 100; !text.empty() && text.front() >= '0' && text.front() <= '9'; scale /= 10) {
      millis += scale * (text.front() - '0');
      text.remove_prefix(1);
    }
  }
  const chrono::year_month_day date{chrono::year(year), chrono::month(month), chrono::day(day)};
  if ((text != "Z" && text != "+00:00") || year > 9999 || !date.ok() || hour > 23 || minute > 59 ||
      second > 60)
    return std::nullopt;
  const auto time = chrono::sys_days(date) + chrono::hours(hour) + chrono::minutes(minute) +
                    chrono::seconds(second) + chrono::milliseconds(millis);
  return time.time_since_epoch().count();
}

Result<Listing> parse_listing(std::string_view xml, Paging paging) {
  Error invalid = malformed("bucket listing");
  // Anything else that is returned with status 200 must not pass for an empty directory.
  if (!xml.contains("</ListBucketResult>")) return invalid;
  const bool encoded = xml_text(xml, "EncodingType") == "url";
  const auto key_of = [&](std::string_view element, std::string_view name) {
    return encoded ? form_decode(xml_text(element, name)) : xml_text(element, name);
  };
  Listing listing;
  std::string_view rest = xml;
  while (const auto element = take_element(rest, "Contents")) {
    ListedObject object{.key = key_of(*element, "Key")};
    const std::string size = xml_text(*element, "Size");
    std::string_view digits = size;
    const auto modified = parse_timestamp(xml_text(*element, "LastModified"));
    if (object.key.empty() || !take_number(digits, object.size, "") || !digits.empty() || !modified)
      return invalid;
    object.modified_ms = *modified;
    if (const std::string etag = xml_text(*element, "ETag"); !etag.empty())
      object.etag_hash = std::hash<std::string>()(etag);
    listing.objects.push_back(std::move(object));
  }
  rest = xml;
  while (const auto element = take_element(rest, "CommonPrefixes"))
    listing.prefixes.push_back(key_of(*element, "Prefix"));
  if (xml_text(xml, "IsTruncated") != "true") return listing;
  listing.next_token =
      paging == Paging::kTokens ? xml_text(xml, "NextContinuationToken") : key_of(xml, "NextMarker");
  // Without a delimiter, a store may leave it to the client to continue at the last key.
  if (listing.next_token.empty() && paging == Paging::kMarkers) {
    if (!listing.objects.empty()) listing.next_token = listing.objects.back().key;
    if (!listing.prefixes.empty()) listing.next_token = std::max(listing.next_token, listing.prefixes.back());
  }
  if (listing.next_token.empty()) return invalid;
  return listing;
}

bool is_token_text(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

Result<Credentials> parse_credentials(std::string_view xml) {
  const bool is_alibaba = xml.contains("<AccessKeySecret>");
  Credentials credentials{xml_text(xml, "AccessKeyId"),
                          xml_text(xml, is_alibaba ? "AccessKeySecret" : "SecretAccessKey"),
                          xml_text(xml, is_alibaba ? "SecurityToken" : "SessionToken"),
                          parse_timestamp(xml_text(xml, "Expiration"))};
  if (!is_token_text(credentials.access_key) || !is_token_text(credentials.secret_key) ||
      !is_token_text(credentials.session_token) || !credentials.expires_ms)
    return malformed("set of temporary credentials");
  return credentials;
}

std::optional<ContentRange> parse_content_range(std::string_view text) {
  if (!text.starts_with(kRangeUnit)) return std::nullopt;
  text.remove_prefix(kRangeUnit.size());
  ContentRange range;
  if (!take_number(text, range.first, "-") || !take_number(text, range.last, "/") ||
      !take_number(text, range.size, "") || !text.empty() || range.first > range.last ||
      range.last >= range.size) {
    return std::nullopt;
  }
  return range;
}

}  // namespace strom::objectstore
