// EtcdAdmin: the members of an etcd cluster, and its upkeep. It needs no session and runs nothing in the
// background. Lives on: the loop it was opened for.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "async/runtime.h"
#include "metastore/etcd/config.h"
#include "metastore/store_status.h"

namespace strom::metastore {

namespace etcd {
class Gateway;
}

class EtcdAdmin {
 public:
  // Checks the settings and loads the certificates, without connecting.
  static async::Task<Result<std::unique_ptr<EtcdAdmin>>> open(async::Runtime& runtime, async::EventLoop& loop,
                                                              EtcdConfig config);
  explicit EtcdAdmin(std::shared_ptr<etcd::Gateway> gateway) : gateway_(std::move(gateway)) {}

  // Asks each member once, for a few seconds at most. It needs no quorum, and fails if no endpoint answers.
  async::Task<Result<StoreStatus>> status();

  // These wait for a quorum and then send the request once. etcd refuses a change that endangers its quorum,
  // and any change for 5 s after a member has connected. add_member() returns the new member's ID.
  async::Task<Result<uint64_t>> add_member(std::string peer_url, bool learner);
  async::Task<Status> promote_member(uint64_t id);
  async::Task<Status> remove_member(uint64_t id);

  // Returns the current revision. It waits for a quorum, and works while etcd is full.
  async::Task<Result<int64_t>> revision();
  // Discards the history before a revision, and waits until its space is free within the database file.
  async::Task<Status> compact(int64_t revision);
  // Shrinks a member's database file. The member serves nothing meanwhile.
  async::Task<Status> defragment(StoreMember member);
  // Clears the NOSPACE alarms. Other alarms stay.
  async::Task<Status> disarm();

 private:
  struct Report;
  async::Task<Result<Report>> report_of(async::Address address);
  async::Task<Result<uint64_t>> change_members(std::string path, std::string body);

  const std::shared_ptr<etcd::Gateway> gateway_;
  std::map<async::Address, int64_t> quotas_;  // of members too old to report theirs in a status
};

}  // namespace strom::metastore
