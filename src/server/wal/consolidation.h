// Consolidation: keeps one stream short, which bounds the work of a failover.
//     close a round -> roll its buckets -> log tiering uploads them -> the tails release the round -> trim
// The batches of a bucket that fails to upload are copied forward, so that it holds no other bucket's.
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
  async::Task<Result<fs::ReleasePermit>> check_released(remote::wal::Backlog::Round round, bool persist);
  async::Task<void> bypass_holders();
  async::Task<bool> pause(async::Duration duration);

  remote::wal::Writer& writer_;
  LocalLogs& logs_;
  rpc::Channel& coordinator_;
  const async::Duration interval_;
  const uint64_t max_backlog_;
  const std::function<void()> upload_soon_;
  // A trim also lists the objects of the previous one, which a late request may have written again.
  uint64_t trimmed_round_start_ = 0;
  uint64_t trimmed_round_end_ = 0;
  Status last_trim_;
  // The terms of the oldest round that are not consolidated, and how far they are.
  remote::wal::Backlog::Ends holders_;
  async::Instant last_progress_;  // when they last changed or were copied
  async::Instant next_upload_;
  async::TaskScope scope_;
};

}  // namespace strom::server
