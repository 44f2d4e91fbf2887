#include "strom/metadata/member_list.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::app {
namespace {

TEST(MemberList, RandomListsKeepTheirAddressesAndAreSortedByName) {
  std::mt19937 random(1);
  for (int round = 0; round < 200; ++round) {
    std::vector<ListedMember> members(1 + random() % 9);
    std::string text;
    for (size_t i = 0; i < members.size(); ++i) {
      const bool is_ipv6 = random() % 2 == 0;
      const std::string host = (is_ipv6 ? "fd00::" : "host-") + std::to_string(i);
      members[i] = {fmt::format("m{}", i), {host, 2379}, {host, 2380}};
      std::string entry = fmt::format("m{}={}", i, is_ipv6 ? "[" + host + "]" : host);
      for (int* port : {&members[i].client.port, &members[i].peer.port}) {
        if (random() % 2 == 0) break;
        *port += 2 * static_cast<int>(random() % 30'000);
        entry += fmt::format(":{}", *port);
      }
      text.insert(0, i == 0 ? entry : entry + ", ");
    }
    const auto parsed = parse_member_list(text);
    ASSERT_TRUE(parsed.ok()) << text;
    EXPECT_TRUE(std::ranges::equal(*parsed, members, [](const ListedMember& a, const ListedMember& b) {
      return a.name == b.name && a.client == b.client && a.peer == b.peer;
    })) << text;
  }
}

TEST(MemberList, RejectsInvalidAndDuplicateEntries) {
  for (const char* text :
       {"", "a", "a=", "=h", "a=h,", "a=h:", "a=h:0", "a=h:1:2:3", "a=http://h", "a=::1", "a=[::1",
        "a=[::1]x", "a=h,a=i", "a=h,b=h", "a=a,b=b,c=c,d=d,e=e,f=f,g=g,h=h,i=i,j=j"})
    EXPECT_EQ(parse_member_list(text).code(), ErrorCode::kInvalidConfig) << text;
}

}  // namespace
}  // namespace strom::app
