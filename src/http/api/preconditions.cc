#include "http/api/preconditions.h"

#include <algorithm>

#include "base/display_text.h"
#include "base/strings.h"

namespace strom::http {

namespace {

// Several headers of one name are one comma-separated list.
std::optional<std::string> joined_header(const Request& request, std::string_view name) {
  std::optional<std::string> list;
  for (const auto& [field, value] : request.headers) {
    if (field == name) list = list ? *list + "," + value : value;
  }
  return list;
}

Result<std::vector<std::string>> match_arguments(std::string_view list) {
  std::vector<std::string> arguments{"--if-exists"};
  if (trim(list) == "*") return arguments;
  Error invalid = make_error(
      ErrorCode::kInvalidConfig,
      "invalid If-Match '{}'; expected * or up to {} ETags from lookup, each with its double quotes",
      excerpt(list), kMaxMatchTags);
  for (std::string_view rest = trim(list, " \t,"); !rest.empty(); rest = trim(rest, " \t,")) {
    const bool weak = rest.starts_with("W/");
    if (weak) rest.remove_prefix(2);
    const size_t end = rest.find('"', 1);
    if (!rest.starts_with('"') || end > kMaxMatchTagBytes || arguments.size() > kMaxMatchTags) return invalid;
    const std::string_view tag = rest.substr(1, end - 1);
    rest = trim(rest.substr(end + 1));
    if (!rest.empty() && !rest.starts_with(',')) return invalid;
    // A weak tag, or one that Strom cannot have made, is valid but matches no row.
    const bool may_match = !weak && !tag.empty() && tag.find_first_not_of("0123456789abcdef") == tag.npos;
    arguments.push_back(fmt::format("--if-match={}", may_match ? tag : std::string_view("none")));
  }
  if (arguments.size() == 1) return invalid;
  return arguments;
}

}  // namespace

Result<std::vector<std::string>> precondition_arguments(const Request& request) {
  const std::optional<std::string> match = joined_header(request, "if-match");
  const std::optional<std::string> none_match = joined_header(request, "if-none-match");
  if (!match && !none_match) return std::vector<std::string>();
  if (match && none_match)
    return make_error(ErrorCode::kInvalidConfig, "a write takes either If-Match or If-None-Match, not both");
  if (request.header("idempotency-key")) {
    return make_error(ErrorCode::kInvalidConfig,
                      "a conditional write takes no Idempotency-Key; after a failure, look the row up again");
  }
  if (match) return match_arguments(*match);
  if (trim(*none_match) == "*") return std::vector<std::string>{"--if-absent"};
  return make_error(ErrorCode::kInvalidConfig, "invalid If-None-Match '{}'; expected *",
                    excerpt(*none_match));
}

}  // namespace strom::http
