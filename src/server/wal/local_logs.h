// LocalLogs: the logs of a server's diskless leaders, on all shards, as the write-ahead log sees them. Lives
// on: the home shard, except where noted.
#pragma once

#include <atomic>
#include <set>

#include "remote/wal/writer.h"
#include "server/core/context.h"

namespace strom::server {

class LocalLogs final : public remote::wal::Source {
 public:
  explicit LocalLogs(const Services& home) : home_(home) {}

  // Counts bytes that wait to be collected, and returns whether the writer must be woken. Any thread.
  bool announce(size_t bytes);

  size_t waiting_bytes() const override { return waiting_; }
  async::Task<std::vector<remote::wal::Chunk>> collect(std::string stream) override;
  async::Task<void> commit(std::vector<remote::wal::Entry> committed, remote::wal::Seal sealed) override;
  async::Task<remote::wal::Backlog::Ends> rewind(remote::wal::Backlog::Ends from) override;

  // Closes the active segments that have batches before these offsets.
  async::Task<void> roll(remote::wal::Backlog::Ends ends);
  // Ends the terms that write to one of these streams.
  async::Task<void> end_terms(std::set<std::string> streams);
  // Whether any leader has yet to upload rows that the write-ahead log may have lost.
  async::Task<bool> has_only_copy() const;

 private:
  const Services& home_;
  std::atomic<size_t> waiting_ = 0;
  size_t first_shard_ = 0;
};

}  // namespace strom::server
