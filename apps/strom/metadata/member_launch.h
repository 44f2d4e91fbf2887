// The command line of an etcd member, for `strom metadata serve` and `strom cluster start`. Any thread;
// blocks.
#pragma once

#include <filesystem>

#include "base/options.h"
#include "strom/metadata/member_list.h"

namespace strom::app {

struct MemberLaunch {
  ListedMember member;
  std::string bind_address;  // etcd accepts only an IP address.
  std::filesystem::path data_dir;
  // etcd uses these only if the member has no data yet.
  std::string initial_cluster;
  bool is_new_store = false;
  uint64_t token = 0;  // The IDs of a new store and of its members derive from it.
};

// Returns an https URL if the options turn on TLS for etcd, and otherwise an http URL.
std::string member_url(const Options& options, const async::Address& address);
// Returns the members as etcd's --initial-cluster expects them.
std::string initial_cluster_of(const Options& options, const std::vector<ListedMember>& members);
// Returns whether the directory holds a member's Raft log, and with it an identity.
Result<bool> has_member_data(const std::filesystem::path& data_dir);

// The executable, the quota and the certificates come from `options`. The error is kInvalidConfig.
Result<std::vector<std::string>> member_command_line(const Options& options, const MemberLaunch& launch);

}  // namespace strom::app
