#include "server/wal/consolidation.h"

#include <algorithm>

#include "base/logging.h"

namespace strom::server {

using async::Task;
using remote::wal::Backlog;

namespace {

constexpr async::Duration kBacklogCheckInterval = std::chrono::milliseconds(250);
constexpr async::Duration kLongestTrimPause = std::chrono::seconds(15);
constexpr async::Duration kReleaseTimeout = std::chrono::minutes(1);
constexpr async::Duration kLongestAuditInterval = std::chrono::minutes(1);
constexpr async::Duration kConsolidationGrace = std::chrono::minutes(1);
constexpr async::Duration kShortestHold = std::chrono::seconds(5);

}  // namespace

Consolidation::Consolidation(remote::wal::Writer& writer, LocalLogs& logs, rpc::Channel& coordinator,
                             const Options& options, std::function<void()> upload_soon)
    : writer_(writer),
      logs_(logs),
      coordinator_(coordinator),
      interval_(options.get(option::kWalConsolidationInterval)),
      max_backlog_(static_cast<uint64_t>(options.get(option::kWalMaxBacklog).bytes)),
      upload_soon_(std::move(upload_soon)),
      scope_(writer.stream().store().loop) {
  scope_.spawn(roll());
  scope_.spawn(trim());
  scope_.spawn(audit());
}

Task<bool> Consolidation::pause(async::Duration duration) {
  co_return co_await async::sleep_for(scope_.loop(), duration, &scope_.stop_source()) ==
      async::WaitResult::kTimeout;
}

// A round takes half of the limit, because the next one fills while it is uploaded.
Task<void> Consolidation::roll() {
  while (co_await pause(kBacklogCheckInterval)) {
    const Backlog::Round& round = writer_.backlog().open();
    if (round.ends.empty() ||
        (round.bytes < max_backlog_ / 2 && scope_.loop().now() < round.began + interval_))
      continue;
    Backlog::Ends ends = round.ends;
    writer_.backlog().close();
    co_await logs_.roll(std::move(ends));
    upload_soon_();
  }
}

Task<void> Consolidation::trim() {
  async::Duration wait = kBacklogCheckInterval;
  while (co_await pause(wait)) {
    if (writer_.backlog().closed().empty()) continue;
    last_trim_ = co_await trim_oldest_round();
    wait = last_trim_.ok() ? kBacklogCheckInterval : std::min({2 * wait, kLongestTrimPause, interval_});
    if (last_trim_.ok()) continue;
    // A segment that had uncommitted batches when it rolled has missed that upload.
    if (const async::Instant now = scope_.loop().now(); now >= next_upload_) {
      next_upload_ = now + std::min((now - last_progress_) / 2, interval_);
      upload_soon_();
    }
    co_await bypass_holders();
  }
}

Task<void> Consolidation::bypass_holders() {
  const Backlog& backlog = writer_.backlog();
  const async::Duration patience =
      backlog.bytes() > max_backlog_ ? std::min(interval_, kConsolidationGrace) : interval_;
  if (holders_.empty() || scope_.loop().now() < last_progress_ + std::max(patience, kShortestHold) ||
      !backlog.has_others(holders_) || !backlog.is_worth_copying(holders_))
    co_return;
  log_warn("wal", "consolidation is stuck, copying batches forward buckets={} reason={}", holders_.size(),
           last_trim_.error().message);
  const bool is_copied = co_await writer_.copy_forward(holders_);
  last_progress_ = scope_.loop().now();
  // Only its leader can copy a term. Without one, the other buckets leave, and this stream stops growing.
  if (!is_copied && !health().ok()) co_return writer_.end(last_trim_.error().message);
  co_await logs_.roll(backlog.closed().front().ends);
  upload_soon_();
}

Task<Status> Consolidation::trim_oldest_round() {
  const Backlog::Round round = writer_.backlog().closed().front();
  // The first check spares the coordinator from writing descriptors at each poll.
  STROM_CO_TRY(co_await check_released(round, false));
  const auto permit = STROM_CO_TRY(co_await check_released(round, true));
  STROM_CO_TRY(co_await writer_.stream().trim(permit, round.end, trimmed_round_start_));
  trimmed_round_start_ = std::exchange(trimmed_round_end_, round.end);
  STROM_CHECK(writer_.backlog().closed().front().end == round.end, "the round changed while it was trimmed");
  writer_.backlog().release();
  co_return Status();
}

Task<Result<fs::ReleasePermit>> Consolidation::check_released(Backlog::Round round, bool persist) {
  const Backlog::Ends& ends = round.ends;
  const Backlog::Ends earlier_holders = std::exchange(holders_, {});
  STROM_CHECK(!ends.empty(), "INV-15: an empty round would be released without asking the coordinator");
  std::vector<TailUpdate> questions;
  questions.reserve(ends.size());
  for (const auto& [term, end] : ends) questions.push_back({.bucket = term.bucket, .persist = persist});
  const auto states = STROM_CO_TRY(
      co_await update_tails(coordinator_, std::move(questions), scope_.deadline_after(kReleaseTimeout)));
  STROM_CHECK(states.size() == ends.size(), "{} terms got {} tails", ends.size(), states.size());
  auto next = states.begin();
  Status released;
  for (const auto& [term, end] : ends) {
    const TailState& state = *next++;
    if (!state.exists || !state.tail.needs(term.epoch, end)) continue;
    holders_[term] = state.tail.consolidated;
    const auto copy = round.copied.find(term);
    if (released.ok() && (copy == round.copied.end() || state.tail.needs(term.epoch, copy->second))) {
      released = make_error(ErrorCode::kRequestTimeOut, "the remote log of bucket {} ends at offset {} of {}",
                            term.bucket, state.tail.consolidated, end);
    }
  }
  if (holders_ != earlier_holders) next_upload_ = last_progress_ = scope_.loop().now();
  STROM_CO_TRY(released);
  co_return fs::ReleasePermit::from_coordinator();
}

// Log tiering reports a store that cannot be listed.
Task<void> Consolidation::audit() {
  while (co_await pause(std::min(interval_, kLongestAuditInterval))) (void)co_await writer_.audit();
}

Status Consolidation::health() const {
  const Backlog& backlog = writer_.backlog();
  if (backlog.closed().empty() || last_trim_.ok()) return {};
  const async::Duration age = scope_.loop().now() - backlog.closed().front().began;
  const async::Duration allowed = backlog.bytes() > max_backlog_ ? async::Duration(0) : 2 * interval_;
  return age > allowed + kConsolidationGrace ? last_trim_ : Status();
}

}  // namespace strom::server
