// WalService: the write-ahead log of a tablet server. It opens a stream for the first diskless leader,
// replaces a stream that has ended, and lets recovering buckets share their requests. Lives on: the home
// shard, except where noted. Rationale: docs/decisions/0075-diskless-tables.md.
#pragma once

#include "replica/wal_port.h"
#include "server/wal/batcher.h"
#include "server/wal/consolidation.h"
#include "server/wal/stream_floors.h"

namespace strom::proto {
class PbServerStatus;
}  // namespace strom::proto

namespace strom::server {

class WalService {
 public:
  // The references outlive the service.
  struct Surroundings {
    const Services& home;
    const Options& options;
    metastore::Metastore& metastore;
    rpc::Channel& coordinator;
    // Opens remote.data.dir with this many connections of its own, so that no upload delays a write.
    std::function<Result<std::unique_ptr<fs::FileSystem>>(size_t)> open_files;
    std::function<void()> upload_soon;  // starts a round of log tiering
  };
  explicit WalService(Surroundings around);

  // Makes recoveries fail, while writes go on.
  void stop_recoveries() { recoveries_.request_stop(); }
  async::Task<void> stop();
  // Adds the health issues.
  void report(proto::PbServerStatus& status) const;
  std::optional<async::Instant> waiting_since() const {
    return writer_ != nullptr ? writer_->waiting_since() : std::nullopt;
  }

  // These are replica::WalPort's calls. The first two are for any thread.
  replica::WalLoad& load() { return load_; }
  void announce(size_t bytes);
  async::Task<Result<model::WalTail>> read_tail(remote::wal::Term term);
  async::Task<Status> replay(std::string stream, remote::wal::Replay replay);
  async::Task<Result<replica::AttachedTerm>> attach(replica::WalAttachment attachment);
  async::Task<bool> is_current(remote::wal::Term term);

 private:
  using StreamReplay = std::pair<std::string, remote::wal::Replay>;
  struct Trouble {
    std::string reason;
    async::Instant first;
    async::Instant last;
  };

  Status open_files();
  async::Task<Status> open_stream();
  async::Task<void> close_stream();
  async::Task<void> watch_stream();
  async::Task<void> retry_only_copies();
  async::Task<void> record_floors();
  async::Task<Result<uint64_t>> read_floor(std::string stream);
  async::Task<std::vector<Result<TailState>>> send_updates(std::vector<TailUpdate> updates);
  async::Task<std::vector<Status>> run_replays(std::vector<StreamReplay> replays);
  // Notes the failure for health, and returns it as a transient one.
  Error delay_recovery(const Error& failure);
  async::EventLoop& loop() const { return scope_.loop(); }

  const Surroundings around_;
  const remote::wal::WriterMetrics metrics_;
  const Gauge buffered_;
  const Gauge backlog_;
  replica::WalLoad load_;
  LocalLogs logs_;
  StreamFloors floors_;
  std::unique_ptr<fs::FileSystem> files_;
  std::shared_ptr<remote::wal::Writer> writer_;
  std::unique_ptr<Consolidation> consolidation_;  // of that writer
  std::set<std::string> ended_streams_;
  std::optional<Trouble> lost_stream_;
  std::optional<Trouble> delayed_recovery_;
  std::map<model::TableBucket, Trouble> damaged_;  // until the bucket is recovered
  int upload_reminders_ = 0;
  Batcher<TailUpdate, Result<TailState>> updates_;
  Batcher<StreamReplay, Status> replays_;
  async::StopSource recoveries_;
  async::TaskScope scope_;
};

}  // namespace strom::server
