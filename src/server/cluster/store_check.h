// StoreCheck: lets a process use the metadata store only while that is the one it started with: the same
// cluster ID, no lost commit that the process knows of, and no feature that it lacks. Each new session is
// checked before its first call, and an open one whenever the ID or the features change. Lives on: the home
// shard. Format: docs/formats/cluster-id.md.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "metastore/metastore.h"
#include "model/ids.h"
#include "model/store_generation.h"
#include "server/cluster/identity.h"

namespace strom::server {

// kInvalidConfig: the cluster uses a feature that this build lacks. Tells `identity` whether any is in use.
async::Task<Status> check_used_features(metastore::Metastore& store, Identity& identity);

class StoreCheck {
 public:
  // `server` is kNoServer for a coordinator. `identity` outlives the check, which outlives its sessions.
  StoreCheck(async::EventLoop& loop, Identity& identity, model::ServerId server);

  // Returns `session` as one that ends, like an expired one, when the store stops matching; none of its
  // commits applies to a store without a cluster ID. On an error, `session` is closed and the store is
  // unchanged. The first call needs the cluster ID in `identity`.
  async::Task<Result<std::unique_ptr<metastore::Metastore>>> admit(
      std::unique_ptr<metastore::Metastore> session);

  // From now on, a store is refused if `generation` supersedes its own.
  void note_generation(model::StoreGeneration generation) {
    if (generation.supersedes(generation_)) generation_ = generation;
  }

 private:
  class Session;
  using Mismatch = std::optional<Error>;

  // An error means that the store could not be read. The outcome is reported to the identity.
  async::Task<Result<Mismatch>> check(metastore::Metastore& store);
  async::Task<Result<std::optional<std::string>>> find_mismatch(metastore::Metastore& store);
  async::Task<Status> create_counter(metastore::Metastore& store);
  void note_commits(uint32_t count);

  async::EventLoop& loop_;
  Identity& identity_;
  model::StoreGeneration generation_;
  const std::string counter_;        // a node whose version counts the commits of this server
  std::optional<uint32_t> commits_;  // a lower bound of that version, modulo 2^32
};

}  // namespace strom::server
