#include "server/storage/stored_logs.h"

#include <algorithm>

#include "fs/uri.h"
#include "model/node_paths.h"
#include "server/storage/remote_storage.h"

namespace strom::server {

using async::Task;

bool uploads_log_segments(const Options& options) {
  const bool configured =
      options.is_set(option::kRemoteDataDir) || !options.get(option::kRemoteDataDirs).empty();
  return configured && options.get(option::kRemoteLogTaskInterval).count() > 0;
}

void StoredLogs::connect(const Services& services, const Options& options,
                         std::shared_ptr<remote::ReaderCount> readers) {
  services_ = &services;
  prefetcher_.emplace(*this, std::move(readers));
  const auto cache_bytes = static_cast<size_t>(options.get(option::kRemoteCacheSize).bytes);
  cache_ = remote::BlockCache(cache_bytes / services.runtime().shards());
  merge_bytes_ = static_cast<uint64_t>(
      std::min(options.get(option::kRemoteMergeSize).bytes, options.get(option::kLogSegmentFileSize).bytes));
  uploads_ = uploads_log_segments(options);
  compacts_ = options.get(option::kRemoteLogTaskInterval).count() > 0;
  const std::string& mode = options.get(option::kRemoteReadThrough);
  if (mode == "true" || mode == "false") read_through_ = mode == "true";
  // Clients cannot download a segment that may be merged, so this explicit choice overrides the default.
  if (mode == "false" && !options.is_set(option::kRemoteMergeSize)) merge_bytes_ = 0;
}

Task<void> StoredLogs::stop() {
  if (prefetcher_) co_await prefetcher_->stop();
}

Task<Result<std::string>> StoredLogs::root_of(model::PhysicalTablePath path) {
  return remote_root_of(*services_, std::move(path));
}

bool StoredLogs::reads_through(const std::string& directory) const {
  return read_through_.value_or(fs::local_path(directory).ok());
}

async::EventLoop& StoredLogs::loop() const { return services_->loop(); }

fs::FileSystem& StoredLogs::files() const { return *services_->facts().remote; }

Task<Result<std::optional<model::RemoteLogNode>>> StoredLogs::read_node(model::TableBucket bucket) {
  const auto node = STROM_CO_TRY(co_await services_->home(
      [bucket](Home& home) { return home.metastore.get(model::node_paths::remote_logs(bucket)); }));
  if (!node || node->data.empty()) co_return std::optional<model::RemoteLogNode>();
  co_return std::optional(STROM_CO_TRY(model::RemoteLogNode::parse_json(as_text(node->data))));
}

}  // namespace strom::server
