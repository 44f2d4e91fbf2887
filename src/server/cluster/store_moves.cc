#include "server/cluster/store_moves.h"

#include "base/logging.h"
#include "model/cluster_marker.h"
#include "server/cluster/store_check.h"

namespace strom::server {

using async::Task;
using model::StoreGeneration;

namespace {

constexpr async::Duration kGenerationTimeout = std::chrono::seconds(2);
constexpr async::Duration kGenerationInterval = std::chrono::seconds(10);
constexpr size_t kMaxGenerationBytes = 64;

StoreGeneration local_generation(async::Disk& disk, const std::string& directory) {
  const auto content =
      disk.read_file(async::join_path(directory, StoreGeneration::kFile), kMaxGenerationBytes);
  return content.ok() ? StoreGeneration::parse(as_text(*content)) : StoreGeneration();
}

Task<StoreGeneration> remote_generation(fs::FileSystem& remote, async::EventLoop& loop,
                                        async::Deadline deadline) {
  const auto content =
      co_await remote.read(loop, async::join_path(remote.root(), StoreGeneration::kFile), deadline);
  co_return content.ok() && content->has_value() ? StoreGeneration::parse(as_text(**content))
                                                 : StoreGeneration();
}

Task<Status> record_remote_generation(fs::FileSystem& remote, async::EventLoop& loop,
                                      StoreGeneration generation) {
  const auto deadline = async::Deadline::after(loop, kGenerationInterval);
  const std::string marker = async::join_path(remote.root(), model::ClusterMarker::kFile);
  if (!STROM_CO_TRY(co_await remote.read(loop, marker, deadline))) co_return Status();
  const std::string path = async::join_path(remote.root(), StoreGeneration::kFile);
  const auto stored = STROM_CO_TRY(co_await remote.read(loop, path, deadline));
  if ((stored ? StoreGeneration::parse(as_text(*stored)) : StoreGeneration()).number >= generation.number)
    co_return Status();
  const std::string text = generation.to_string();
  co_return co_await remote.write(loop, path, Buffer(text.begin(), text.end()), deadline);
}

}  // namespace

Task<Result<StoreGeneration>> read_store_generation(metastore::Metastore& store) {
  const auto node = STROM_CO_TRY(co_await store.get(std::string(StoreGeneration::kNode)));
  co_return node ? StoreGeneration::parse(as_text(node->data)) : StoreGeneration();
}

std::string moved_store_message() {
  return "the metadata store is outdated, because the cluster has moved to another one. Check "
         "strom.etcd.endpoints and zookeeper.address. To move back, export and import again, or run `strom "
         "cluster restore`";
}

Task<Result<StoreGeneration>> check_store_generation(const ClusterStorage& storage,
                                                     metastore::Metastore& store) {
  async::EventLoop& loop = storage.runtime.loop(0);
  const StoreGeneration own = STROM_CO_TRY(co_await read_store_generation(store));
  const auto refusal = [](const std::string& directory) {
    return make_error(ErrorCode::kInvalidConfig, "{}/{}: {}", directory, StoreGeneration::kFile,
                      moved_store_message());
  };
  for (const std::string& directory : storage.data_dirs) {
    const StoreGeneration found = co_await async::run_on(
        storage.runtime.pool(), loop, [&] { return local_generation(storage.runtime.disk(), directory); });
    if (found.supersedes(own)) co_return refusal(directory);
  }
  const StoreGeneration shared =
      co_await remote_generation(storage.remote, loop, async::Deadline::after(loop, kGenerationTimeout));
  if (shared.supersedes(own)) co_return refusal(storage.remote.root());
  co_return own;
}

Task<void> record_store_generation(const ClusterStorage& storage, StoreGeneration generation) {
  if (generation.number == 0) co_return;
  async::EventLoop& loop = storage.runtime.loop(0);
  async::Disk& disk = storage.runtime.disk();
  const auto note = [](const Status& written) {
    if (!written.ok())
      log_warn("server", "failed to record the store generation reason={}", written.error().message);
  };
  for (const std::string& directory : storage.data_dirs) {
    note(co_await async::run_on(storage.runtime.pool(), loop, [&]() -> Status {
      if (!disk.exists(async::join_path(directory, model::ClusterMarker::kFile)) ||
          local_generation(disk, directory) == generation)
        return {};
      return disk.replace_file(async::join_path(directory, StoreGeneration::kFile),
                               as_bytes(generation.to_string()));
    }));
  }
  note(co_await record_remote_generation(storage.remote, loop, generation));
}

Task<void> watch_store_generation(fs::FileSystem& remote, StoreCheck& check, async::TaskScope& scope) {
  while (true) {
    co_await async::sleep_for(scope.loop(), kGenerationInterval, &scope.stop_source());
    if (scope.stopping()) co_return;
    check.note_generation(
        co_await remote_generation(remote, scope.loop(), scope.deadline_after(kGenerationInterval)));
  }
}

}  // namespace strom::server
