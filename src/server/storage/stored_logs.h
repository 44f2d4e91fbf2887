// StoredLogs: gives the replicas of one shard access to their remote logs. Lives on: one shard.
#pragma once

#include "base/options.h"
#include "remote/log_store.h"
#include "remote/prefetcher.h"

namespace strom::server {

class Services;

// Whether these options enable uploads. The default remote directory is on the data disk, where copies would
// free nothing, so remote.data.dir or remote.data.dirs must be set.
bool uploads_log_segments(const Options& options);

class StoredLogs final : public remote::LogStore {
 public:
  // To be called before the first control request. All shards share `readers`.
  void connect(const Services& services, const Options& options,
               std::shared_ptr<remote::ReaderCount> readers);
  // Ends read-ahead. It must have finished before the shard is destroyed.
  async::Task<void> stop();

  // Whether fetches of remote offsets always return records rather than segments to download.
  bool read_through() const { return read_through_ == true; }

  async::EventLoop& loop() const override;
  fs::FileSystem& files() const override;
  remote::BlockCache& cache() override { return cache_; }
  remote::Prefetcher& prefetcher() override { return *prefetcher_; }
  bool uploads() const override { return uploads_; }
  bool compacts() const override { return compacts_; }
  uint64_t merge_bytes() const override { return merge_bytes_; }
  async::Task<Result<std::string>> root_of(model::PhysicalTablePath path) override;
  bool reads_through(const std::string& directory) const override;
  async::Task<Result<std::optional<model::RemoteLogNode>>> read_node(model::TableBucket bucket) override;

 private:
  const Services* services_ = nullptr;
  remote::BlockCache cache_{0};
  std::optional<remote::Prefetcher> prefetcher_;
  uint64_t merge_bytes_ = 0;
  bool uploads_ = false;
  bool compacts_ = false;
  std::optional<bool> read_through_;  // unset: depends on the directory
};

}  // namespace strom::server
