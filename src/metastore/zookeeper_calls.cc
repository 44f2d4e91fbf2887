// What is asked of the servers. The library calls back on a thread of its own.
#include <zookeeper/zookeeper.h>

#include "async/join.h"
#include "metastore/zookeeper_session.h"

namespace strom::metastore {

using async::Task;

// What the library's threads and the loop have in common of one call. The threads are done with it when
// `code` is set; if they never do that, close() does.
struct ZooKeeperSession::Call {
  explicit Call(async::EventLoop& loop) : code(loop) {}
  static Call& of(const void* context) { return *static_cast<Call*>(const_cast<void*>(context)); }

  async::Completion<int> code;
  bool found = false;
  bool open_acl = false;
  Node node;
  std::vector<std::string> names;
  std::vector<zoo_op_result_t> results;  // of each step of a commit
};

// A task that close() waits for.
class ZooKeeperSession::User {
 public:
  explicit User(ZooKeeperSession& session) : session_(session) { ++session_.users_; }
  User(const User&) = delete;
  User& operator=(const User&) = delete;
  ~User() {
    if (--session_.users_ == 0) session_.moved_.notify_all();
  }

 private:
  ZooKeeperSession& session_;
};

namespace {

bool is_lost(int code) {
  return code == ZCONNECTIONLOSS || code == ZOPERATIONTIMEOUT || code == ZSESSIONMOVED;
}

std::optional<CommitFailure> refusal_of(int code) {
  switch (code) {
    case ZNODEEXISTS:
      return CommitFailure::kNodeExists;
    case ZNONODE:
      return CommitFailure::kNoNode;
    case ZBADVERSION:
      return CommitFailure::kBadVersion;
    case ZNOTEMPTY:
      return CommitFailure::kNotEmpty;
    default:
      return std::nullopt;
  }
}

// ZooKeeper takes a megabyte at once (jute.maxbuffer), and ends the connection of whoever sends more.
constexpr size_t kMostBytes = 1'000'000;
constexpr size_t kBytesOfStep = 48;  // besides path and data

Status check_size(const std::vector<Step>& steps, const std::vector<std::string>& paths) {
  size_t bytes = 0;
  for (const Step& step : steps) bytes += step.data.size() + kBytesOfStep;
  for (const std::string& path : paths) bytes += path.size();
  if (bytes <= kMostBytes) return {};
  return make_error(ErrorCode::kRecordTooLarge, "a transaction of {} bytes exceeds the ZooKeeper limit of {}",
                    bytes, kMostBytes);
}

ACL_vector* acl_of(bool restricted) { return restricted ? &ZOO_CREATOR_ALL_ACL : &ZOO_OPEN_ACL_UNSAFE; }

zoo_op_t native_step(const Step& step, const std::string& path, const ACL_vector* acl) {
  zoo_op_t native;
  const char* data = as_text(step.data).data();
  const int size = static_cast<int>(step.data.size());
  switch (step.kind) {
    case Operation::Kind::kCreate:
      zoo_create_op_init(&native, path.c_str(), data, size, acl, step.ephemeral ? ZOO_EPHEMERAL : 0, nullptr,
                         0);
      break;
    case Operation::Kind::kSet:
      zoo_set_op_init(&native, path.c_str(), data, size, step.version, nullptr);
      break;
    case Operation::Kind::kDelete:
      zoo_delete_op_init(&native, path.c_str(), step.version);
      break;
    default:
      zoo_check_op_init(&native, path.c_str(), step.version);
  }
  return native;
}

}  // namespace

template <class Send>
Task<int> ZooKeeperSession::ask(Call& call, Send send) {
  if (ended_) co_return ZSESSIONEXPIRED;
  if (const int refused = send(handle_, &call); refused != ZOK) co_return refused;
  calls_.insert(&call);
  const int code = co_await call.code.get();
  calls_.erase(&call);
  co_return code;
}

template <class Send>
Task<Result<std::unique_ptr<ZooKeeperSession::Call>>> ZooKeeperSession::read(Send send) {
  const User user(*this);
  const async::Deadline deadline = patience();
  while (true) {
    STROM_CO_TRY(co_await connected(deadline));
    sync();
    auto answer = std::make_unique<Call>(loop_);
    const int code = co_await ask(*answer, send);
    answer->found = code == ZOK;
    if (code == ZOK || code == ZNONODE) co_return answer;
    if (!is_lost(code)) co_return failure(code);
  }
}

// A server may not have heard yet of what others were answered. One question is enough for all that is read
// in the same turn of the loop: nothing that comes later runs in it.
void ZooKeeperSession::sync() {
  if (std::exchange(synced_, true)) return;
  zoo_async(handle_, "/", [](int, const char*, const void*) {}, nullptr);
  loop_.post([this] { synced_ = false; });
}

Task<Result<std::optional<Node>>> ZooKeeperSession::get(std::string path) {
  auto answer = STROM_CO_TRY(co_await read([path = absolute(path)](_zhandle* handle, Call* call) {
    const auto on_data = [](int code, const char* data, int size, const Stat* stat, const void* context) {
      if (code == ZOK) Call::of(context).node = {Buffer(data, data + std::max(size, 0)), stat->version};
      Call::of(context).code.set(code);
    };
    return zoo_aget(handle, path.c_str(), 0, on_data, call);
  }));
  if (!answer->found) co_return std::nullopt;
  co_return std::move(answer->node);
}

Task<Result<std::optional<std::vector<std::string>>>> ZooKeeperSession::children(std::string path) {
  auto answer = STROM_CO_TRY(co_await read([path = absolute(path)](_zhandle* handle, Call* call) {
    const auto on_names = [](int code, const String_vector* names, const void* context) {
      if (code == ZOK) Call::of(context).names.assign(names->data, names->data + names->count);
      Call::of(context).code.set(code);
    };
    return zoo_aget_children(handle, path.c_str(), 0, on_names, call);
  }));
  if (!answer->found) co_return std::nullopt;
  co_return std::move(answer->names);
}

Task<Result<bool>> ZooKeeperSession::exists(std::string path) { return exists_absolute(absolute(path)); }

Task<Result<bool>> ZooKeeperSession::exists_absolute(std::string path) {
  auto answer = STROM_CO_TRY(co_await read([&path](_zhandle* handle, Call* call) {
    const auto on_stat = [](int code, const Stat*, const void* context) { Call::of(context).code.set(code); };
    return zoo_aexists(handle, path.c_str(), 0, on_stat, call);
  }));
  co_return answer->found;
}

Task<Result<bool>> ZooKeeperSession::apply_acl(std::string path) {
  ACL_vector* acl = acl_of(config_.set_acl);
  auto answer = STROM_CO_TRY(co_await read([path = absolute(path), acl](_zhandle* handle, Call* call) {
    const auto on_end = [](int code, const void* context) { Call::of(context).code.set(code); };
    return zoo_aset_acl(handle, path.c_str(), -1, acl, on_end, call);
  }));
  co_return answer->found;
}

Task<Result<bool>> ZooKeeperSession::is_open(std::string path) {
  auto answer = STROM_CO_TRY(co_await read([path = absolute(path)](_zhandle* handle, Call* call) {
    const auto on_acl = [](int code, ACL_vector* acl, Stat*, const void* context) {
      for (int32_t i = 0; code == ZOK && i < acl->count; ++i) {
        if (std::string_view(acl->data[i].id.scheme) == "world") Call::of(context).open_acl = true;
      }
      Call::of(context).code.set(code);
    };
    return zoo_aget_acl(handle, path.c_str(), on_acl, call);
  }));
  co_return answer->open_acl;
}

Task<Result<std::optional<ZooKeeperSession::Refusal>>> ZooKeeperSession::commit(std::vector<Step> steps) {
  const User user(*this);
  std::vector<std::string> paths;
  for (const Step& step : steps) paths.push_back(absolute(step.path));
  STROM_CO_TRY(check_size(steps, paths));
  std::vector<zoo_op_t> natives;
  for (size_t i = 0; i < steps.size(); ++i)
    natives.push_back(native_step(steps[i], paths[i], acl_of(config_.set_acl)));
  STROM_CO_TRY(co_await connected(patience()));
  Call answer(loop_);
  answer.results.resize(steps.size());
  const int code = co_await ask(answer, [&natives](_zhandle* handle, Call* call) {
    const auto on_end = [](int outcome, const void* context) { Call::of(context).code.set(outcome); };
    return zoo_amulti(handle, static_cast<int>(natives.size()), natives.data(), call->results.data(), on_end,
                      call);
  });
  if (code == ZOK) co_return std::nullopt;
  for (size_t i = 0; i < steps.size(); ++i) {
    if (const auto refused = refusal_of(answer.results[i].err)) co_return Refusal{i, *refused};
  }
  co_return failure(code);
}

// Creates only the missing nodes: ZooKeeper checks the parent's ACL before it checks whether a node exists.
Task<Status> ZooKeeperSession::make_root() {
  size_t end = config_.root.size();
  while (end > 0) {
    if (STROM_CO_TRY(co_await exists_absolute(config_.root.substr(0, end)))) break;
    end = config_.root.rfind('/', end - 1);
  }
  while (end < config_.root.size()) {
    end = std::min(config_.root.find('/', end + 1), config_.root.size());
    Call made(loop_);
    const std::string path = config_.root.substr(0, end);
    // Other clusters may share the parents of the root.
    const ACL_vector* acl = acl_of(config_.set_acl && end == config_.root.size());
    const int code = co_await ask(made, [&path, acl](_zhandle* handle, Call* call) {
      const auto on_string = [](int answer, const char*, const void* context) {
        Call::of(context).code.set(answer);
      };
      return zoo_acreate(handle, path.c_str(), "", 0, acl, 0, on_string, call);
    });
    if (code == ZNOAUTH) {
      co_return make_error(
          ErrorCode::kInvalidConfig,
          "failed to create znode {} at {}: the ACL of its parent denies it; create the znode "
          "with write access for this server, or change zookeeper.path.root",
          path, config_.servers);
    }
    if (code != ZOK && code != ZNODEEXISTS) co_return failure(code);
  }
  co_return Status();
}

void ZooKeeperSession::watch(std::string path) { scope_.spawn(arm_watch(std::move(path))); }

Task<void> ZooKeeperSession::arm_watch(std::string path) {
  // Both are sent before this returns to who watches, so that no change gets between them and what it reads
  // next.
  const std::string full = absolute(path);
  Call node(loop_);
  auto node_watched = async::start(loop_, ask(node, [this, &full](_zhandle* handle, Call* call) {
                                     const auto on_stat = [](int code, const Stat*, const void* context) {
                                       Call::of(context).code.set(code);
                                     };
                                     return zoo_awexists(handle, full.c_str(), on_event, this, on_stat, call);
                                   }));
  Call names(loop_);
  auto names_watched =
      async::start(loop_, ask(names, [this, &full](_zhandle* handle, Call* call) {
                     const auto on_names = [](int code, const String_vector*, const void* context) {
                       Call::of(context).code.set(code);
                     };
                     return zoo_awget_children(handle, full.c_str(), on_event, this, on_names, call);
                   }));
  bool armed = true;
  for (const int code : {co_await node_watched.join(), co_await names_watched.join()})
    armed = armed && (code == ZOK || code == ZNONODE);
  if (armed) co_return;
  // There was no connection. Whoever watches looks again when there is one.
  if ((co_await connected(scope_.until_stopped())).ok()) changed_(path);
}

// The library does not answer all that was under way when it was closed.
void ZooKeeperSession::fail_calls() {
  for (Call* call : calls_) {
    if (!call->code.ready()) call->code.set(ZCLOSING);
  }
}

Error ZooKeeperSession::failure(int code) const {
  if (ended_)
    return make_error(ErrorCode::kNetwork, Cause::kMetastore, "the ZooKeeper session has ended; retry");
  if (code == ZNOAUTH) return access_denied();
  return make_error(is_lost(code) ? ErrorCode::kNetwork : ErrorCode::kUnknownServerError, Cause::kMetastore,
                    "ZooKeeper at {}: {}", config_.servers, zerror(code));
}

}  // namespace strom::metastore
