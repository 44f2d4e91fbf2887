#include "replica/source_positions.h"

#include "log/log_directory.h"

namespace strom::replica {

using async::Task;
using model::Offset;

namespace {

constexpr std::string_view kSourcesFile = "SOURCE_POSITIONS";
constexpr async::Duration kSourceCommitTimeout = std::chrono::seconds(10);
constexpr async::Duration kFollowerCommitTimeout = std::chrono::milliseconds(500);
constexpr async::Duration kFollowerCommitPoll = std::chrono::milliseconds(5);
constexpr size_t kSourceReplayBytes = 1 << 20;

Status check_leads_in(const Replica& replica, model::LeaderEpoch epoch) {
  if (replica.is_leader() && replica.leader_epoch() == epoch) return {};
  return make_error(ErrorCode::kNotLeaderOrFollower,
                    "this server does not lead bucket {} in epoch {}; refresh the metadata", replica.bucket(),
                    epoch);
}

// Continues `from` with the batches before `end`.
Task<Result<log::WriterState>> replay_sources(log::Log& log, SourcesAt from, Offset end) {
  log::WriterState writers;
  writers.sources() = std::move(from.sources);
  while (from.offset < end) {
    const log::ReadResult read = STROM_CO_TRY(co_await log.read({.from = from.offset,
                                                                 .upper_bound = end,
                                                                 .max_bytes = kSourceReplayBytes,
                                                                 .at_least_one_batch = true}));
    if (read.records.empty()) {
      co_return make_error(ErrorCode::kLogOffsetOutOfRange, "the log of bucket {} was truncated at offset {}",
                           log.bucket(), from.offset);
    }
    format::LogBatchIterator batches(read.records.view(), format::PartialTail::kError);
    while (STROM_CO_TRY(batches.next())) {
      if (model::SourcePoint::is_source(batches.batch().writer())) writers.replay(batches.batch().header());
    }
    from.offset = read.next_offset;
  }
  co_return writers;
}

}  // namespace

Task<Result<SourcesAt>> committed_sources(std::shared_ptr<Replica> replica, async::Instant deadline) {
  const model::LeaderEpoch epoch = replica->leader_epoch();
  STROM_CO_TRY(check_leads_in(*replica, epoch));
  SourcesAt found{replica->log().sources(), replica->log().next_offset()};
  STROM_CO_TRY(co_await replica->wait_until_committed(found.offset, deadline));
  STROM_CO_TRY(check_leads_in(*replica, epoch));
  co_return found;
}

Task<Status> fsync_in_epoch(std::shared_ptr<Replica> replica, model::LeaderEpoch epoch, Offset end) {
  STROM_CO_TRY(co_await replica->log().flush());
  // A follower learns the high watermark from its next fetch, which notifies no waiter.
  const async::Instant until = replica->loop().now() + kFollowerCommitTimeout;
  while (replica->leader_epoch() == epoch && replica->high_watermark() < end && replica->loop().now() < until)
    co_await async::sleep_for(replica->loop(), kFollowerCommitPoll);
  const Offset safe = std::min(replica->log().durable_offset(), replica->high_watermark());
  if (replica->leader_epoch() == epoch && safe >= end) co_return Status();
  co_return make_error(
      ErrorCode::kNotLeaderOrFollower,
      "a replica of bucket {} has committed and fsynced up to offset {} in leader epoch {}, expected offset "
      "{} in epoch {}; ask the leader again",
      replica->bucket(), safe, replica->leader_epoch(), end, epoch);
}

Task<Result<kv::StateMark>> checkpoint_with_sources(std::shared_ptr<Replica> replica, std::string directory) {
  const auto store = STROM_CO_TRY(replica->kv());
  const model::LeaderEpoch epoch = replica->leader_epoch();
  log::Log& log = replica->log();
  // A log without sources had none at any earlier offset, so its snapshot need not wait.
  SourcesAt before{log.sources(), store->mark().applied};
  if (!before.sources.empty())
    before = STROM_CO_TRY(co_await committed_sources(replica, replica->loop().now() + kSourceCommitTimeout));
  const kv::StateMark mark = STROM_CO_TRY(co_await store->checkpoint(directory));
  if (log.sources().empty()) co_return mark;
  STROM_CO_TRY(check_leads_in(*replica, epoch));
  STROM_CHECK(before.offset <= mark.applied, "INV-6: the checkpoint of bucket {} is at offset {}, before {}",
              log.bucket(), mark.applied, before.offset);
  const log::WriterState writers =
      STROM_CO_TRY(co_await replay_sources(log, std::move(before), mark.applied));
  const log::WriterSnapshot snapshot = log::make_writer_snapshot(writers, mark.applied);
  async::Runtime& runtime = log.directory().runtime();
  STROM_CO_TRY(co_await async::run_on(runtime.pool(), replica->loop(), [&] {
    return runtime.disk().replace_file(async::join_path(directory, kSourcesFile), as_bytes(snapshot.json));
  }));
  co_return mark;
}

Result<std::string> read_checkpoint_sources(async::Disk& disk, const std::string& directory) {
  const std::string path = async::join_path(directory, kSourcesFile);
  if (!disk.may_exist(path)) return std::string();
  const Buffer text = STROM_TRY(disk.read_file(path));
  return std::string(as_text(text));
}

}  // namespace strom::replica
