#include "metastore/zookeeper_session.h"

#include <algorithm>

#include <zookeeper/zookeeper.h>

#include "base/logging.h"
#include "base/strings.h"

namespace strom::metastore {

using async::Task;

namespace {

constexpr async::Duration kResolveRetryPause = std::chrono::milliseconds(500);
constexpr async::Duration kFirstConnectAttempt = std::chrono::seconds(2);

// "/a/b" for "a/b/"; "" for "/".
std::string root_path(std::string_view text) {
  text = trim(text, "/");
  return text.empty() ? "" : fmt::format("/{}", text);
}

// The library would apply a chroot suffix of the address itself, but could then not create that node.
ZooKeeperConfig with_clean_root(ZooKeeperConfig config) {
  const size_t chroot = std::min(config.servers.find('/'), config.servers.size());
  config.root = root_path(std::string_view(config.servers).substr(chroot)) + root_path(config.root);
  config.servers.resize(chroot);
  return config;
}

// Whether each entry of the list ends in a port. The library reports a syntax error and a temporary DNS
// failure with the same errno.
bool has_ports(std::string_view servers) {
  bool any = false;
  while (!servers.empty()) {
    const std::string_view server = servers.substr(0, servers.find(','));
    servers.remove_prefix(std::min(server.size() + 1, servers.size()));
    if (server.empty()) continue;
    const size_t colon = server.find_last_not_of("0123456789");
    if (colon == std::string_view::npos || server[colon] != ':' || colon + 1 == server.size()) return false;
    any = true;
  }
  return any;
}

}  // namespace

ZooKeeperSession::ZooKeeperSession(async::Runtime& runtime, async::EventLoop& loop, ZooKeeperConfig config,
                                   std::function<void(const std::string&)> changed)
    : runtime_(runtime),
      loop_(loop),
      config_(with_clean_root(std::move(config))),
      changed_(std::move(changed)),
      moved_(loop),
      scope_(loop) {}

ZooKeeperSession::~ZooKeeperSession() { STROM_CHECK(handle_ == nullptr, "the session was not closed"); }

Task<Result<std::unique_ptr<ZooKeeperSession>>> ZooKeeperSession::open(
    async::Runtime& runtime, async::EventLoop& loop, ZooKeeperConfig config,
    std::function<void(const std::string&)> changed) {
  std::unique_ptr<ZooKeeperSession> session(
      new ZooKeeperSession(runtime, loop, std::move(config), std::move(changed)));
  const Status started = co_await session->start();
  if (started.ok()) co_return session;
  co_await session->close();
  co_return started.error();
}

// The library resolves the host names when it creates the handle.
Task<Status> ZooKeeperSession::create_handle(async::Deadline deadline) {
  for (bool first = true;; first = false) {
    handle_ = co_await async::run_on(runtime_.pool(), loop_, [this] {
      const auto milliseconds =
          std::chrono::duration_cast<std::chrono::milliseconds>(config_.session_timeout);
      zoo_set_debug_level(ZOO_LOG_LEVEL_WARN);
      _zhandle* handle =
          zookeeper_init2(config_.servers.c_str(), on_event, static_cast<int>(milliseconds.count()), nullptr,
                          this, 0, [](const char* text) { log_debug("metastore", "{}", text); });
      // Resolve again only to reconnect. By default the library does so on every turn of its I/O loop, and
      // sends no heartbeat when that fails.
      if (handle != nullptr) zoo_set_servers_resolution_delay(handle, -1);
      return handle;
    });
    if (handle_ != nullptr) co_return Status();
    if (!has_ports(config_.servers)) {
      co_return make_error(ErrorCode::kInvalidConfig,
                           "invalid zookeeper.address '{}'; expected a comma-separated list of host:port",
                           config_.servers);
    }
    if (deadline.passed(loop_)) {
      co_return make_error(
          ErrorCode::kNetwork,
          "failed to resolve any host of zookeeper.address '{}'; check the host names and DNS",
          config_.servers);
    }
    if (first) log_warn("metastore", "failed to resolve ZooKeeper, retrying servers={}", config_.servers);
    co_await async::sleep_for(loop_, kResolveRetryPause, nullptr);
  }
}

// A ZooKeeper server that is starting can accept a connection and never respond. The library would wait for
// most of the session timeout, so a new handle replaces one that has not connected in time.
Task<Status> ZooKeeperSession::connect_first() {
  STROM_CO_TRY(co_await create_handle(patience()));
  const async::Deadline deadline = patience();
  for (async::Duration attempt = kFirstConnectAttempt;; attempt *= 2) {
    state_changed(zoo_state(handle_));  // an event from before there was a handle
    Status done = co_await connected(deadline.earlier(loop_.now() + attempt));
    if (done.ok() || ended_ || deadline.passed(loop_)) co_return done;
    co_await release();
    STROM_CO_TRY(co_await create_handle(deadline));
  }
}

Task<Status> ZooKeeperSession::start() {
  STROM_CO_TRY(co_await connect_first());
  STROM_CO_TRY(co_await authenticate());
  if (config_.create_root) STROM_CO_TRY(co_await make_root());
  co_return co_await check_root_access();
}

Task<void> ZooKeeperSession::close() {
  if (!std::exchange(ended_, true)) forget_connection();
  co_await release();
  co_await scope_.stop();
  while (users_ > 0) co_await moved_.wait(async::Deadline{});
}

// Ends the session, if a server can be reached, and the library's threads.
Task<void> ZooKeeperSession::release() {
  if (handle_ == nullptr) co_return;
  co_await async::run_on(runtime_.pool(), loop_,
                         [handle = std::exchange(handle_, nullptr)] { return zookeeper_close(handle); });
  fail_calls();
}

void ZooKeeperSession::forget_connection() {
  connected_ = false;
  loop_.cancel(std::exchange(expiry_, async::kNoTimer));
  moved_.notify_all();
}

Task<Status> ZooKeeperSession::connected(async::Deadline deadline) {
  while (!connected_) {
    if (ended_) co_return failure(ZSESSIONEXPIRED);
    if (co_await moved_.wait(deadline) == async::WaitResult::kReady) continue;
    co_return make_error(ErrorCode::kNetwork, Cause::kMetastore,
                         "failed to connect to ZooKeeper at {}; check that it is running and that "
                         "zookeeper.address is correct",
                         config_.servers);
  }
  co_return Status();
}

std::string ZooKeeperSession::absolute(const std::string& path) const {
  return path == "/" && !config_.root.empty() ? config_.root : config_.root + path;
}

// Runs on a thread of the library.
void ZooKeeperSession::on_event(_zhandle*, int type, int state, const char* path, void* context) {
  auto* session = static_cast<ZooKeeperSession*>(context);
  if (type == ZOO_SESSION_EVENT) {
    session->loop_.post([session, state] { session->state_changed(state); });
  } else {
    session->loop_.post([session, changed = std::string(path)] { session->node_changed(changed); });
  }
}

void ZooKeeperSession::state_changed(int state) {
  if (ended_ || handle_ == nullptr) return;
  if (state == ZOO_EXPIRED_SESSION_STATE) return end("session expired");
  if (state == ZOO_AUTH_FAILED_STATE) return end("authentication failed");
  if (connected_ == (state == ZOO_CONNECTED_STATE)) return;
  connected_ = !connected_;
  if (connected_) {
    log_info("metastore", "connected to ZooKeeper servers={} root={}", config_.servers, absolute("/"));
    loop_.cancel(std::exchange(expiry_, async::kNoTimer));
    moved_.notify_all();
    return;
  }
  log_warn("metastore", "lost the connection to ZooKeeper, retrying servers={}", config_.servers);
  // The servers count from the last word that they heard, so they are earlier.
  expiry_ = loop_.schedule(loop_.now() + std::chrono::milliseconds(zoo_recv_timeout(handle_)), [this] {
    expiry_ = async::kNoTimer;
    end("no server was reachable within the session timeout");
  });
}

void ZooKeeperSession::node_changed(std::string_view absolute_path) {
  const std::string_view path = absolute_path.substr(config_.root.size());
  if (!ended_) changed_(path.empty() ? "/" : std::string(path));
}

void ZooKeeperSession::end(std::string_view reason) {
  log_warn("metastore", "ZooKeeper session ended reason={}", reason);
  ended_ = true;
  forget_connection();
  // Else the library would take it up again, behind the back of who was told that it is over.
  scope_.spawn(release());
  expired_();
}

}  // namespace strom::metastore
