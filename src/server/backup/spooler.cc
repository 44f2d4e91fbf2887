#include "server/backup/spooler.h"

#include "async/join.h"
#include "coordinator/read_nodes.h"
#include "metastore/follow.h"
#include "model/node_paths.h"
#include "rpc/proto/backup.pb.h"
#include "rpc/typed.h"
#include "server/backup/spool_file.h"

namespace strom::server::backup {

using async::Task;

namespace {

constexpr async::Duration kSpoolTimeout = std::chrono::seconds(2);
constexpr async::Duration kSpoolInterval = std::chrono::seconds(5);

}  // namespace

void Spooler::request() {
  ++requested_;
  wake_.notify_all();
}

Task<void> Spooler::until_sent() {
  const uint64_t wanted = requested_;
  const async::Deadline deadline = scope_.deadline_after(kSpoolTimeout);
  while (sent_ < wanted && co_await round_ended_.wait(deadline) == async::WaitResult::kReady) {
  }
}

Task<void> Spooler::run() {
  if (!(co_await coordinator_.until_leads()).ok()) co_return;
  scope_.spawn(metastore::follow(coordinator_.store(), std::string(model::node_paths::kAdoption), scope_,
                                 [this] { return resign_after_adoption(); }));
  while (!scope_.stopping() && coordinator_.leads()) {
    const uint64_t requested = requested_;
    if (requested > sent_) co_await descriptors_.until_written();
    const uint64_t changes = descriptors_.changes();
    if (!descriptors_.is_behind()) {
      content_.clear();
      described_.reset();
    } else if (described_ != changes) {
      if (auto spool = co_await descriptors_.describe_unwritten(); spool.ok()) {
        content_ = as_text(*spool);
        described_ = changes;
      }
    }
    co_await send();
    sent_ = requested;
    round_ended_.notify_all();
    if (requested_ == requested) (void)co_await wake_.wait(scope_.deadline_after(kSpoolInterval));
  }
}

Task<void> Spooler::send() {
  const size_t hash = content_.empty() ? 0 : std::hash<std::string>()(content_);
  std::vector<model::ServerId> servers;
  std::vector<Task<Result<proto::BackupFlushResponse>>> calls;
  for (const auto& [server, registration] : coordinator_.state().servers) {
    if (holders_[server] == hash || !coordinator_.state().is_reachable(server)) continue;
    proto::BackupFlushRequest request;
    request.set_spooled_descriptors(content_);
    servers.push_back(server);
    calls.push_back(rpc::call<rpc::ApiKey::kBackupFlush>(channels_(server), std::move(request),
                                                         scope_.deadline_after(kSpoolTimeout)));
  }
  const auto responses = co_await async::when_all(scope_.loop(), std::move(calls));
  for (size_t i = 0; i < servers.size(); ++i) {
    // An earlier release ignores the spool, and fails unless it has a backup directory.
    if (responses[i].ok() || responses[i].code() == ErrorCode::kInvalidConfig) holders_[servers[i]] = hash;
  }
}

Task<Status> Spooler::resign_after_adoption() {
  const std::string epoch = STROM_CO_TRY(
      co_await coordinator::read_node(coordinator_.store(), std::string(model::node_paths::kAdoption)));
  if (parse_decimal(epoch) == coordinator_.state().epoch.value)
    coordinator_.resign("a tablet server has added tables that the restore lacked");
  co_return Status();
}

}  // namespace strom::server::backup
