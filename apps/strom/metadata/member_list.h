// The members of etcd as strom.etcd.members lists them. Pure, any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "async/net.h"

namespace strom::app {

struct ListedMember {
  std::string name;
  async::Address client;
  async::Address peer;
};

// Parses 1 to 9 comma-separated entries NAME=HOST[:CLIENT_PORT[:PEER_PORT]], whose names and addresses must
// differ. The result is sorted by name. The error is kInvalidConfig.
Result<std::vector<ListedMember>> parse_member_list(std::string_view text);

}  // namespace strom::app
