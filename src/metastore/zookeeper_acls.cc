// Digest authentication and znode ACLs. Written down in docs/operations/security.md.
#include <zookeeper/zookeeper.h>

#include "async/join.h"
#include "base/logging.h"
#include "metastore/zookeeper_session.h"

namespace strom::metastore {

using async::Task;

namespace {

constexpr size_t kConcurrentAclChanges = 256;

// Returns the paths of the node's children.
Task<Result<std::vector<std::string>>> apply_acl_and_list(ZooKeeperSession& session, std::string path) {
  auto names = STROM_CO_TRY(co_await session.children(path));
  if (path != "/") STROM_CO_TRY(co_await session.apply_acl(path));
  std::vector<std::string> children;
  for (const std::string& name : std::move(names).value_or(std::vector<std::string>())) {
    std::string child = fmt::format("{}/{}", path == "/" ? "" : path, name);
    if (!session.is_system_node(child)) children.push_back(std::move(child));
  }
  co_return children;
}

// The root comes last, so servers keep warning about it until a run has completed.
Task<Result<size_t>> apply_acl_to_tree(ZooKeeperSession& session, async::EventLoop& loop, std::string root) {
  size_t count = 0;
  for (std::vector<std::string> pending{"/"}; !pending.empty();) {
    std::vector<Task<Result<std::vector<std::string>>>> batch;
    for (; !pending.empty() && batch.size() < kConcurrentAclChanges; pending.pop_back())
      batch.push_back(apply_acl_and_list(session, std::move(pending.back())));
    count += batch.size();
    auto results = co_await async::when_all(loop, std::move(batch));
    for (auto& children : results)
      std::ranges::move(STROM_CO_TRY(std::move(children)), std::back_inserter(pending));
  }
  if (STROM_CO_TRY(co_await session.apply_acl("/"))) co_return count;
  co_return make_error(ErrorCode::kInvalidConfig, "znode {} not found; check zookeeper.path.root", root);
}

}  // namespace

// The library sends the identities before any later request, also after reconnecting. ZooKeeper accepts every
// password: a wrong one shows when an ACL denies access.
Task<Status> ZooKeeperSession::authenticate() {
  const async::Deadline deadline = patience();
  for (const std::string& digest : config_.digests) {
    if (digest.starts_with(':'))
      co_return make_error(ErrorCode::kInvalidConfig, "strom.zookeeper.digest.username is empty");
    while (true) {
      STROM_CO_TRY(co_await connected(deadline));
      const int code =
          zoo_add_auth(handle_, "digest", digest.data(), static_cast<int>(digest.size()), nullptr, nullptr);
      if (code == ZOK) break;
      if (deadline.passed(loop_)) co_return failure(code);
      co_await async::sleep_for(loop_, std::chrono::milliseconds(50), nullptr);  // it is reconnecting
    }
  }
  co_return Status();
}

Task<Status> ZooKeeperSession::check_root_access() {
  if (!STROM_CO_TRY(co_await get("/")) || !config_.set_acl) co_return Status();
  if (STROM_CO_TRY(co_await is_open("/"))) {
    log_warn("metastore",
             "existing znodes are open to all ZooKeeper clients; run `strom metadata secure` root={}",
             absolute("/"));
  }
  co_return Status();
}

Error ZooKeeperSession::access_denied() const {
  if (config_.digests.empty()) {
    return make_error(ErrorCode::kInvalidConfig, Cause::kMetastore,
                      "ZooKeeper at {} denied unauthenticated access under {}; set "
                      "strom.zookeeper.digest.password",
                      config_.servers, absolute("/"));
  }
  const std::string& digest = config_.digests.front();
  return make_error(ErrorCode::kInvalidConfig, Cause::kMetastore,
                    "ZooKeeper at {} denied user '{}' access under {}; check strom.zookeeper.digest.username "
                    "and strom.zookeeper.digest.password",
                    config_.servers, digest.substr(0, digest.find(':')), absolute("/"));
}

Task<Result<size_t>> apply_zookeeper_acls(async::Runtime& runtime, async::EventLoop& loop,
                                          ZooKeeperConfig config) {
  config.create_root = false;
  std::string root = config.root;
  const auto session = STROM_CO_TRY(
      co_await ZooKeeperSession::open(runtime, loop, std::move(config), [](const std::string&) {}));
  auto count = co_await apply_acl_to_tree(*session, loop, std::move(root));
  co_await session->close();
  co_return count;
}

}  // namespace strom::metastore
