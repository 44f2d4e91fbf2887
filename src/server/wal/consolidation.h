// Consolidation: keeps one stream short, which bounds the work of a failover.
//     close a round -> roll its buckets -> log tiering uploads them -> the tails release the round -> trim
// It also audits the stream. Lives on: the home shard.
#pragma once

#include "base/options.h"
#include "server/wal/local_logs.h"
#include "server/wal/tail_client.h"

namespace strom::server {

class Consolidation {
 public:
  // The references outlive it. `upload_soon` starts a round of log tiering.
  Consolidation(remote::wal::Writer& writer, LocalLogs& logs, rpc::Channel& coordinator,
                const Options& options, std::function<void()> upload_soon);
  async::Task<void> stop() { return scope_.stop(); }

  // Fails while the stream is larger or older than the options allow.
  Status health() const;

 private:
  async::Task<void> roll();
  async::Task<void> trim();
  async::Task<void> audit();
  async::Task<Status> trim_oldest_round();
  async::Task<Result<fs::ReleasePermit>> check_released(remote::wal::Backlog::Ends ends, bool persist);
  async::Task<bool> pause(async::Duration duration);

  remote::wal::Writer& writer_;
  LocalLogs& logs_;
  rpc::Channel& coordinator_;
  const async::Duration interval_;
  const uint64_t max_backlog_;
  const std::function<void()> upload_soon_;
  Status last_trim_;
  async::TaskScope scope_;
};

}  // namespace strom::server
