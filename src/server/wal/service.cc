#include "server/wal/service.h"

#include <algorithm>

#include "base/logging.h"
#include "remote/wal/scanner.h"
#include "server/backup/restore_wal.h"
#include "server/core/costs.h"
#include "server/core/status_messages.h"

namespace strom::server {

using async::Task;
using remote::wal::Term;

namespace {

constexpr size_t kWalConnections = remote::wal::kConcurrentScans + 20;
constexpr async::Duration kUpdateLinger = std::chrono::milliseconds(5);
constexpr async::Duration kReplayLinger = std::chrono::milliseconds(40);
constexpr async::Duration kTailRequestTimeout = std::chrono::seconds(30);
constexpr async::Duration kSealCheckTimeout = std::chrono::seconds(5);
constexpr async::Duration kStreamWatchInterval = std::chrono::milliseconds(250);
constexpr async::Duration kClosingTimeout = std::chrono::seconds(2);
constexpr async::Duration kFloorInterval = std::chrono::seconds(5);
constexpr async::Duration kOnlyCopyRetryInterval = std::chrono::seconds(5);
// Health reports a failure once it has lasted this long, and a replaced stream for that long.
constexpr async::Duration kWalPatience = std::chrono::seconds(5);
constexpr async::Duration kTroubleMemory = std::chrono::minutes(1);
// The coordinator retries a damaged bucket more often than this, unless it has moved or was dropped.
constexpr async::Duration kDamageMemory = std::chrono::seconds(25);
// A new leader rolls its segment soon after it has attached, and may take longer to open its KV store.
constexpr int kUploadReminders = 8;

remote::wal::WriterMetrics writer_metrics(const MetricScope& scope) {
  return {scope.counter("wal_puts_total", "Number of objects written to the write-ahead log."),
          scope.counter("wal_bytes_total", "Bytes written to the write-ahead log."),
          scope.counter("wal_seal_checks_total",
                        "Number of checks for a seal of the write-ahead log; each takes two GET requests.")};
}

Status check_term(const Term& term, const TailState& state) {
  if (state.leader_epoch == term.epoch) return {};
  return make_error(ErrorCode::kFencedLeaderEpoch, "leader epoch {} of bucket {} has ended", term.epoch,
                    term.bucket);
}

}  // namespace

WalService::WalService(Surroundings around)
    : around_(std::move(around)),
      metrics_(writer_metrics(cost_metrics(around_.home.facts()))),
      buffered_(
          cost_metrics(around_.home.facts())
              .gauge("wal_buffered_bytes", "Bytes of diskless tables that wait for the write-ahead log.")),
      backlog_(cost_metrics(around_.home.facts())
                   .gauge("wal_backlog_bytes", "Size of the write-ahead log, which a failover has to read.")),
      logs_(around_.home),
      floors_(around_.home.loop(), around_.metastore),
      updates_(around_.home.loop(), kUpdateLinger, std::bind_front(&WalService::send_updates, this)),
      replays_(around_.home.loop(), kReplayLinger, std::bind_front(&WalService::run_replays, this)),
      scope_(around_.home.loop()) {
  // Waiting writes hold request memory, of which replicated tables keep the larger part.
  load_.limit = static_cast<size_t>(around_.options.get(option::kRequestMemory).bytes) / 8 * 3;
}

Task<void> WalService::stop() {
  stop_recoveries();
  co_await scope_.stop();
  const auto writer = writer_;
  co_await close_stream();
  if (writer != nullptr && writer->end_reason().empty()) {
    // Without the marker, a restore only cannot prove that it has all rows.
    const remote::wal::Store store{*around_.home.facts().remote, loop(),
                                   async::Deadline::after(loop(), kClosingTimeout)};
    (void)co_await backup::mark_stream_closed({store, writer->stream().name()}, writer->committed_objects());
  }
  if (files_ != nullptr) files_->shutdown();
}

void WalService::announce(size_t bytes) {
  if (!logs_.announce(bytes)) return;
  loop().post([this] {
    if (writer_ != nullptr) writer_->wake();
  });
}

Status WalService::open_files() {
  if (recoveries_.stop_requested()) return Services::stopping();
  if (files_ != nullptr) return {};
  files_ = STROM_TRY(around_.open_files(kWalConnections));
  scope_.spawn(watch_stream());
  scope_.spawn(record_floors());
  scope_.spawn(retry_only_copies());
  return {};
}

// The server's main file system checks the cluster marker. From then on, the stream's own seals show that the
// store is still the same.
Task<Status> WalService::open_stream() {
  STROM_CO_TRY(open_files());
  if (writer_ != nullptr) co_return Status();
  const ServerFacts& facts = around_.home.facts();
  const remote::wal::Stream stream({*facts.remote, loop(), async::Deadline::until_stopped(recoveries_)},
                                   model::wal_stream_name(facts.server, around_.home.runtime().random()));
  STROM_CO_TRY(co_await stream.create());
  if (recoveries_.stop_requested()) co_return Services::stopping();
  log_info("wal", "opened a write-ahead stream path={}", stream.directory());
  writer_ = std::make_shared<remote::wal::Writer>(
      around_.home.runtime(), loop(), *files_, logs_,
      remote::wal::Writer::Config{stream.name(), around_.options.get(option::kWalFlushInterval), metrics_,
                                  [this](const std::string& reason) { load_.set_failure(reason); }});
  consolidation_ = std::make_unique<Consolidation>(*writer_, logs_, around_.coordinator, around_.options,
                                                   around_.upload_soon);
  co_return Status();
}

Task<void> WalService::close_stream() {
  const auto writer = std::exchange(writer_, nullptr);
  const auto consolidation = std::exchange(consolidation_, nullptr);
  if (writer == nullptr) co_return;
  co_await writer->stop();
  load_.set_failure("");
  floors_.raise(writer->stream().name(), writer->committed_objects());
  co_await consolidation->stop();
  // Any server may recover the stream's buckets as soon as their terms have ended.
  co_await floors_.record();
}

// The leaders of a stream that has ended succeed themselves on a new one, and upload their caches.
Task<void> WalService::watch_stream() {
  while (co_await async::sleep_for(loop(), kStreamWatchInterval, &scope_.stop_source()) ==
         async::WaitResult::kTimeout) {
    if (writer_ != nullptr && !writer_->end_reason().empty()) {
      log_error("wal", "write-ahead stream ended, replacing it stream={} reason={}", writer_->stream().name(),
                writer_->end_reason());
      lost_stream_ = Trouble{writer_->end_reason(), loop().now(), loop().now()};
      ended_streams_.insert(writer_->stream().name());
      co_await close_stream();
    }
    // A bucket that was attached to such a stream may begin to lead much later.
    if (!ended_streams_.empty()) co_await logs_.end_terms(ended_streams_);
    if (upload_reminders_ == kUploadReminders - 1 || upload_reminders_ == 1) around_.upload_soon();
    upload_reminders_ = std::max(upload_reminders_ - 1, 0);
    std::erase_if(damaged_,
                  [this](const auto& one) { return loop().now() > one.second.last + kDamageMemory; });
    buffered_.set(static_cast<double>(load_.uncommitted));
    backlog_.set(writer_ != nullptr ? static_cast<double>(writer_->backlog().bytes()) : 0);
  }
}

// Such a bucket refuses writes, so it does not wait for the next regular round of log tiering.
Task<void> WalService::retry_only_copies() {
  while (co_await async::sleep_for(loop(), kOnlyCopyRetryInterval, &scope_.stop_source()) ==
         async::WaitResult::kTimeout) {
    if (co_await logs_.has_only_copy()) around_.upload_soon();
  }
}

Task<void> WalService::record_floors() {
  while (!scope_.stopping()) {
    co_await async::sleep_for(loop(), kFloorInterval, &scope_.stop_source());
    if (writer_ != nullptr) floors_.raise(writer_->stream().name(), writer_->committed_objects());
    co_await floors_.record();
  }
}

Task<Result<uint64_t>> WalService::read_floor(std::string stream) {
  STROM_CO_TRY(open_files());
  co_return co_await floors_.read(std::move(stream));
}

Error WalService::delay_recovery(const Error& failure) {
  if (recoveries_.stop_requested()) return Services::stopping();
  if (!delayed_recovery_) {
    log_warn("wal", "recovery of diskless buckets failed, retrying reason={}", failure.message);
    delayed_recovery_ = Trouble{"", loop().now(), loop().now()};
  }
  delayed_recovery_->reason = failure.message;
  delayed_recovery_->last = loop().now();
  return {ErrorCode::kRequestTimeOut, failure.message};
}

Task<std::vector<Result<TailState>>> WalService::send_updates(std::vector<TailUpdate> updates) {
  using Outcomes = std::vector<Result<TailState>>;
  const size_t count = updates.size();
  if (const Status opened = co_await open_stream(); !opened.ok())
    co_return Outcomes(count, delay_recovery(opened.error()));
  // A span without an epoch has no effect, but the coordinator checks that it shares the stream's directory.
  for (TailUpdate& update : updates) {
    if (!update.attach) update.attach = model::WalSpan{"", model::LeaderEpoch(-1), model::Offset(0)};
    update.attach->stream = writer_->stream().name();
  }
  const auto states =
      co_await update_tails(around_.coordinator, std::move(updates),
                            async::Deadline::after(loop(), kTailRequestTimeout, &recoveries_));
  // Such a server must fail its buckets, so that others get them. Its stream may also just have been deleted.
  if (const auto writer = writer_; states.code() == ErrorCode::kInvalidConfig && writer != nullptr) {
    const Status audited = co_await writer->audit();
    if (audited.ok() && writer->end_reason().empty()) co_return Outcomes(count, states.error());
  }
  if (!states.ok()) co_return Outcomes(count, delay_recovery(states.error()));
  delayed_recovery_.reset();
  co_return Outcomes(states->begin(), states->end());
}

Task<Result<model::WalTail>> WalService::read_tail(Term term) {
  TailState state = STROM_CO_TRY(co_await updates_.submit({.bucket = term.bucket}));
  STROM_CO_TRY(check_term(term, state));
  co_return std::move(state.tail);
}

Task<Result<replica::AttachedTerm>> WalService::attach(replica::WalAttachment attachment) {
  const Term& term = attachment.term;
  TailState state =
      STROM_CO_TRY(co_await updates_.submit({.bucket = term.bucket,
                                             .attach = model::WalSpan{"", term.epoch, attachment.start},
                                             .salvaged_from = attachment.salvaged_from,
                                             .persist = true}));
  STROM_CO_TRY(check_term(term, state));
  if (state.tail.last_epoch() != term.epoch || state.tail.spans.back().start != attachment.start) {
    co_return make_error(ErrorCode::kStorage,
                         "the coordinator refused to start epoch {} at offset {}; its tail is {}", term.epoch,
                         attachment.start, state.tail.to_json());
  }
  damaged_.erase(term.bucket);
  if (attachment.start > state.tail.consolidated) upload_reminders_ = kUploadReminders;
  co_return replica::AttachedTerm{std::move(state.tail), state.schema};
}

Task<std::vector<Status>> WalService::run_replays(std::vector<StreamReplay> replays) {
  std::map<std::string, std::vector<size_t>> by_stream;
  for (size_t i = 0; i < replays.size(); ++i) by_stream[replays[i].first].push_back(i);
  std::vector<Status> outcomes(replays.size());
  for (const auto& [name, members] : by_stream) {
    const auto floor = co_await read_floor(name);
    if (!floor.ok()) {
      for (const size_t member : members) outcomes[member] = delay_recovery(floor.error());
      continue;
    }
    std::vector<remote::wal::Replay> of_stream;
    of_stream.reserve(members.size());
    for (const size_t member : members) of_stream.push_back(replays[member].second);
    const remote::wal::Stream stream({*files_, loop(), async::Deadline::until_stopped(recoveries_)}, name);
    const auto done = co_await remote::wal::replay_stream(stream, *floor, std::move(of_stream));
    for (size_t i = 0; i < members.size(); ++i) {
      if (done[i].code() == ErrorCode::kCorruptRecord)
        damaged_[replays[members[i]].second.term.bucket] = {done[i].error().message, loop().now(),
                                                            loop().now()};
      const bool is_of_store =
          done[i].code() == ErrorCode::kStorage || done[i].code() == ErrorCode::kRequestTimeOut;
      outcomes[members[i]] = is_of_store ? delay_recovery(done[i].error()) : done[i];
    }
  }
  co_return outcomes;
}

Task<Status> WalService::replay(std::string stream, remote::wal::Replay replay) {
  const Services& home = around_.home;
  replay.sink = [&home, shard = home.owner(replay.term.bucket), sink = replay.sink](Slice batches) {
    return home.tablet(
        shard, [sink, batches = std::move(batches)](TabletShard&) { return sink(batches); },
        Services::stopping);
  };
  return replays_.submit({std::move(stream), std::move(replay)});
}

Task<bool> WalService::is_current(Term term) {
  const auto writer = writer_;
  if (writer == nullptr) co_return false;
  co_return co_await writer->is_current(term, loop().now() + kSealCheckTimeout);
}

void WalService::report(proto::PbServerStatus& status) const {
  const model::ServerId server = around_.home.facts().server;
  const auto add = [&](const char* code, Severity severity, std::string_view what, std::string_view reason) {
    add_issue(status, severity, code, fmt::format("tablet server {} {}: {}", server, what, reason))
        .set_server_id(server.value);
  };
  const async::Instant now = loop().now();
  const Status progress = writer_ != nullptr ? writer_->check_progress(kWalPatience) : Status();
  if (!progress.ok()) {
    add("wal_failing", Severity::kRed, "cannot commit writes to diskless tables", progress.error().message);
  } else if (delayed_recovery_ && now < delayed_recovery_->last + kTroubleMemory &&
             now >= delayed_recovery_->first + kWalPatience) {
    add("wal_failing", Severity::kRed, "cannot open diskless buckets", delayed_recovery_->reason);
  }
  const auto is_assigned = [&](const auto& one) { return around_.home.metadata().knows(one.first); };
  if (const auto first = std::ranges::find_if(damaged_, is_assigned); first != damaged_.end())
    add("wal_damaged", Severity::kYellow, "cannot read the write-ahead log of diskless buckets",
        first->second.reason);
  if (lost_stream_ && now < lost_stream_->last + kTroubleMemory)
    add("wal_replaced", Severity::kYellow, "had to give up its write-ahead stream", lost_stream_->reason);
  if (const Status trimmed = consolidation_ != nullptr ? consolidation_->health() : Status(); !trimmed.ok())
    add("wal_backlog", Severity::kYellow, "cannot shorten its write-ahead log", trimmed.error().message);
}

}  // namespace strom::server
