// Membership: a tablet server's entry among those of the cluster, by which the coordinator knows that it
// lives. It goes with the session of the metadata store, and is made anew with the next. Lives on: the home
// shard. Upstream counterpart: TabletServer's registration.
#pragma once

#include <atomic>

#include "async/runtime.h"
#include "async/scope.h"
#include "metastore/metastore.h"
#include "model/server_registration.h"

namespace strom::server {

class Membership {
 public:
  // How long the entry of another server with the same id may stay: the session of one that died lasts on.
  using Patience = async::Duration;

  // `runtime` and `store` outlive it. `place` names the machine's boot and the locked data directory, so no
  // two live processes share it. `on_claim` is called when another process has asked for the ID.
  Membership(async::Runtime& runtime, metastore::Metastore& store, model::ServerId server,
             model::TabletServerRegistration registration, std::string place, Patience patience,
             std::function<void()> on_claim);

  // Returns the entry that this process may replace, if there is one, and leaves it as it is. Fails with
  // kInvalidConfig if another server has the ID.
  async::Task<Result<std::optional<metastore::Node>>> await_vacancy();
  // Returns when the coordinator can know of this server. Fails like await_vacancy().
  async::Task<Status> enter(std::vector<model::Endpoint> endpoints);
  // To be called when the session has ended.
  void renew();
  // Fails permanently once another live process has taken the ID after the end of a session. Any thread.
  Status health() const;
  async::Task<void> stop() { return scope_.stop(); }

 private:
  async::Task<void> stay();
  async::Task<Status> take_place();
  async::Task<Status> refute_claim();
  Error duplicate(const std::optional<metastore::Node>& entry) const;

  async::Runtime& runtime_;
  metastore::Metastore& store_;
  const std::string path_;
  const std::string claim_path_;
  model::TabletServerRegistration registration_;
  const std::string place_;
  const Patience patience_;
  std::function<void()> on_claim_;
  std::optional<async::Instant> claimed_;  // when this process asked for the ID; empty once it has that
  bool lost_ = false;
  std::atomic<bool> displaced_ = false;
  async::WaitList changed_;
  async::TaskScope scope_;
};

}  // namespace strom::server
