// AccessStore: keeps this process's AccessControl equal to the users and ACLs in the metadata store, and
// writes changes there. Every commit also rewrites one node, which all servers watch and whose version
// serializes the writers. While the store is unreachable, the last rules stay in force. Lives on: the home
// shard. Format: docs/formats/access-control.md. Upstream counterpart: DefaultAuthorizer (its ZooKeeper
// half).
#pragma once

#include <functional>
#include <map>
#include <set>

#include "async/runtime.h"
#include "async/turns.h"
#include "auth/access_control.h"
#include "auth/nodes.h"
#include "metastore/metastore.h"

namespace strom::server {

class AccessStore {
 public:
  // The new content of nodes, by path; nothing deletes the node.
  using Edits = std::map<std::string, std::optional<std::string>>;

  // All references outlive it. `fixed` are users that no option change affects. `users_changed` is called
  // after new users took effect.
  AccessStore(async::Runtime& runtime, metastore::Metastore& store, auth::AccessControl& access,
              auth::Passwords fixed, std::function<void()> users_changed);

  // Loads what the configuration needs. No client may be served before it has succeeded.
  async::Task<Status> start(const Options& options);
  // Takes the configured users and the quotas from options that changed at run time.
  async::Task<Status> apply_options(const Options& options);
  // Loads the changes since the last call.
  async::Task<Status> refresh();
  bool connected() const { return store_.connected(); }

  // Calls `plan` while the AccessControl is up to date, commits its edits, and loads them. Large edits take
  // several commits, so after an error some may have been applied.
  async::Task<Status> change(std::function<Result<Edits>()> plan);

 private:
  Status read_options(const Options& options);
  async::Task<Status> load();
  async::Task<Result<std::set<std::string>>> all_paths();
  async::Task<Status> load_nodes(std::set<std::string> paths, bool complete, std::string salt_key);
  async::Task<void> publish_users(auth::Accounts stored, std::string salt_key);
  async::Task<Status> commit(std::vector<metastore::Operation> operations, auth::AccessChanges& changes,
                             std::optional<int32_t>& version);

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  metastore::Metastore& store_;
  auth::AccessControl& access_;
  const auth::Passwords fixed_;
  std::function<void()> users_changed_;
  async::Turns turns_;

  auth::ConfiguredPasswords passwords_;
  std::shared_ptr<const auth::ConfiguredAccounts> configured_;  // null when passwords_ has changed
  std::optional<auth::AccessChanges> changes_;  // as last loaded; nothing before the first load
  std::optional<int32_t> version_;              // of that node; nothing if it does not exist
};

}  // namespace strom::server
