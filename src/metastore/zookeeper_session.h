// ZooKeeperSession: one session with the servers of ZooKeeper, over its C client, in ZooKeeper's terms. The
// client has two threads of its own: they hand over what happened, and nothing else. It connects again by
// itself; calls wait for that, and reading is repeated. Paths are relative to the cluster's root. Lives on:
// the loop it was opened for. Used by zookeeper*.cc only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "async/runtime.h"
#include "async/scope.h"
#include "metastore/steps.h"
#include "metastore/zookeeper.h"

struct _zhandle;  // the client library's handle

namespace strom::metastore {

class ZooKeeperSession {
 public:
  // `changed(path)`: what watch() asked for.
  static async::Task<Result<std::unique_ptr<ZooKeeperSession>>> open(
      async::Runtime& runtime, async::EventLoop& loop, ZooKeeperConfig config,
      std::function<void(const std::string&)> changed);
  // After close().
  ~ZooKeeperSession();

  // What these answer is at least as new as what anybody was told before the call. Nothing: there is no such
  // node.
  async::Task<Result<std::optional<Node>>> get(std::string path);
  async::Task<Result<std::optional<std::vector<std::string>>>> children(std::string path);
  async::Task<Result<bool>> exists(std::string path);

  // Gives a node the ACL of new nodes. False: there is no such node.
  async::Task<Result<bool>> apply_acl(std::string path);
  // Whether its ACL grants anything to everyone.
  async::Task<Result<bool>> is_open(std::string path);
  bool is_system_node(const std::string& path) const { return absolute(path) == "/zookeeper"; }

  bool is_connected() const { return connected_; }

  // All steps or none. An Error leaves open which.
  struct Refusal {
    size_t step;
    CommitFailure failure;
  };
  async::Task<Result<std::optional<Refusal>>> commit(std::vector<Step> steps);

  // `changed` is called at the next change of the node, its existence or its children, seen from the reading
  // that follows. Also when it is not sure that there was one, and more than once.
  void watch(std::string path);

  // Called once, when the session ends without close(): the servers said so, or have not been reached for so
  // long that they must have ended it. All calls fail from then on.
  void on_expired(std::function<void()> expired) { expired_ = std::move(expired); }
  // Ends the session, and returns when no call is left.
  async::Task<void> close();

 private:
  struct Call;
  class User;

  ZooKeeperSession(async::Runtime& runtime, async::EventLoop& loop, ZooKeeperConfig config,
                   std::function<void(const std::string&)> changed);
  async::Task<Status> start();
  async::Task<Status> create_handle(async::Deadline deadline);
  async::Task<Status> connect_first();
  async::Task<Status> authenticate();
  async::Task<Status> check_root_access();
  async::Task<Status> make_root();
  async::Task<Result<bool>> exists_absolute(std::string path);

  async::Task<Status> connected(async::Deadline deadline);
  async::Deadline patience() const { return async::Deadline::after(loop_, config_.connection_timeout); }
  // `send(handle, call)` calls the library and returns its code.
  template <class Send>
  async::Task<int> ask(Call& call, Send send);
  template <class Send>
  async::Task<Result<std::unique_ptr<Call>>> read(Send send);
  void sync();
  async::Task<void> arm_watch(std::string path);
  void fail_calls();

  std::string absolute(const std::string& path) const;
  Error failure(int code) const;
  Error access_denied() const;
  // On the loop, after the library's threads said it.
  void state_changed(int state);
  void node_changed(std::string_view absolute_path);
  void end(std::string_view reason);
  void forget_connection();
  async::Task<void> release();
  static void on_event(_zhandle* handle, int type, int state, const char* path, void* session);

  async::Runtime& runtime_;
  async::EventLoop& loop_;
  const ZooKeeperConfig config_;
  const std::function<void(const std::string&)> changed_;
  std::function<void()> expired_ = [] {};
  _zhandle* handle_ = nullptr;
  bool connected_ = false;
  bool ended_ = false;
  bool synced_ = false;  // in this turn of the loop
  async::TimerId expiry_ = async::kNoTimer;
  std::set<Call*> calls_;   // sent, not answered
  size_t users_ = 0;        // tasks that are in here
  async::WaitList moved_;   // connected, ended, or the last task has left
  async::TaskScope scope_;  // for what nobody waits for
};

}  // namespace strom::metastore
