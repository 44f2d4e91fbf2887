#include "strom/metadata/member_list.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <set>

#include "base/options_value.h"

namespace strom::app {

namespace {

constexpr size_t kMaxListedMembers = 9;
constexpr size_t kMaxMemberWordBytes = 253;

bool is_member_word(std::string_view text, std::string_view punctuation) {
  return !text.empty() && text.size() <= kMaxMemberWordBytes && std::ranges::all_of(text, [&](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 || punctuation.contains(letter);
  });
}

std::optional<ListedMember> parse_listed_member(std::string_view entry) {
  const std::vector<std::string_view> sides = split(entry, '=');
  if (sides.size() != 2 || !is_member_word(sides[0], "-_.")) return std::nullopt;
  std::string_view rest = sides[1];
  const bool is_ipv6 = rest.starts_with('[') && rest.contains(']');
  const std::string host(is_ipv6 ? rest.substr(1, rest.find(']') - 1) : rest.substr(0, rest.find(':')));
  if (!is_member_word(host, is_ipv6 ? ":." : "-_.")) return std::nullopt;
  rest.remove_prefix(host.size() + (is_ipv6 ? 2 : 0));
  ListedMember member{std::string(sides[0]), {host, 2379}, {host, 2380}};
  for (int* port : {&member.client.port, &member.peer.port}) {
    if (!rest.starts_with(':')) break;
    const char* end = rest.data() + rest.size();
    const auto parsed = std::from_chars(rest.data() + 1, end, *port);
    if (parsed.ec != std::errc() || *port < 1 || *port > UINT16_MAX) return std::nullopt;
    rest = {parsed.ptr, end};
  }
  return rest.empty() ? std::optional(member) : std::nullopt;
}

}  // namespace

Result<std::vector<ListedMember>> parse_member_list(std::string_view text) {
  if (trim(text).empty()) {
    return make_error(ErrorCode::kInvalidConfig,
                      "strom.etcd.members is not set; expected a list such as a=HOST,b=HOST,c=HOST");
  }
  std::vector<ListedMember> members;
  std::set<std::string> seen;
  for (const std::string_view entry : split(text, ',')) {
    if (members.size() == kMaxListedMembers)
      return make_error(ErrorCode::kInvalidConfig, "strom.etcd.members has more than {} members",
                        kMaxListedMembers);
    auto member = parse_listed_member(entry);
    if (!member) {
      return make_error(
          ErrorCode::kInvalidConfig,
          "invalid entry '{}' in strom.etcd.members; expected NAME=HOST[:CLIENT_PORT[:PEER_PORT]]", entry);
    }
    for (const std::string& word : {member->name, member->client.to_string(), member->peer.to_string()}) {
      if (!seen.insert(word).second)
        return make_error(ErrorCode::kInvalidConfig, "duplicate name or address {} in strom.etcd.members",
                          word);
    }
    members.push_back(*std::move(member));
  }
  std::ranges::sort(members, {}, &ListedMember::name);
  return members;
}

}  // namespace strom::app
