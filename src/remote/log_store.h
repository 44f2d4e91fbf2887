// LogStore: what the tiered logs of one shard share: remote storage, the metadata nodes, the read cache
// and read-ahead. Lives on: one shard. Implemented by server/storage/stored_logs.h.
#pragma once

#include <optional>

#include "fs/file_system.h"
#include "model/remote_log.h"
#include "remote/block_cache.h"

namespace strom::remote {

class Prefetcher;

class LogStore {
 public:
  virtual ~LogStore() = default;

  virtual async::EventLoop& loop() const = 0;
  virtual fs::FileSystem& files() const = 0;
  virtual BlockCache& cache() = 0;
  virtual Prefetcher& prefetcher() = 0;
  // Whether this server uploads segments. Existing remote logs are readable either way.
  virtual bool uploads() const = 0;
  // Whether it uploads those of compacted topics, which need a remote log even where other tables have none.
  virtual bool compacts() const { return uploads(); }
  // The root directory for a new remote log of this table or partition.
  virtual async::Task<Result<std::string>> root_of(model::PhysicalTablePath) { co_return files().root(); }
  // Whether the server reads the segments in this directory for clients, which otherwise download them.
  virtual bool reads_through(const std::string&) const { return true; }
  // The largest size of a merged segment; 0 if this server merges none.
  virtual uint64_t merge_bytes() const { return 0; }
  // The bucket's `remote_logs` node as it is now, if there is one.
  virtual async::Task<Result<std::optional<model::RemoteLogNode>>> read_node(model::TableBucket bucket) = 0;

  // Counts the calls of LogAudit::request_check(), so that their watcher need not poll every log.
  uint64_t audit_requests() const { return audit_requests_; }
  void note_audit_request() { ++audit_requests_; }

 private:
  uint64_t audit_requests_ = 0;
};

}  // namespace strom::remote
