#include "server/wal/consolidation.h"

#include <algorithm>

namespace strom::server {

using async::Task;
using remote::wal::Backlog;

namespace {

constexpr async::Duration kBacklogCheckInterval = std::chrono::milliseconds(250);
constexpr async::Duration kLongestTrimPause = std::chrono::seconds(15);
constexpr async::Duration kReleaseTimeout = std::chrono::minutes(1);
constexpr async::Duration kLongestAuditInterval = std::chrono::minutes(1);
constexpr async::Duration kConsolidationGrace = std::chrono::minutes(1);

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
    // A segment that had uncommitted batches when it rolled has missed that upload.
    if (!last_trim_.ok()) upload_soon_();
  }
}

Task<Status> Consolidation::trim_oldest_round() {
  const Backlog::Round round = writer_.backlog().closed().front();
  // The first check spares the coordinator from writing descriptors at each poll.
  STROM_CO_TRY(co_await check_released(round.ends, false));
  const auto permit = STROM_CO_TRY(co_await check_released(round.ends, true));
  STROM_CO_TRY(co_await writer_.stream().trim(permit, round.end));
  STROM_CHECK(writer_.backlog().closed().front().end == round.end, "the round changed while it was trimmed");
  writer_.backlog().release();
  co_return Status();
}

Task<Result<fs::ReleasePermit>> Consolidation::check_released(Backlog::Ends ends, bool persist) {
  STROM_CHECK(!ends.empty(), "INV-15: an empty round would be released without asking the coordinator");
  std::vector<TailUpdate> questions;
  questions.reserve(ends.size());
  for (const auto& [term, end] : ends) questions.push_back({.bucket = term.bucket, .persist = persist});
  const auto states = STROM_CO_TRY(
      co_await update_tails(coordinator_, std::move(questions), scope_.deadline_after(kReleaseTimeout)));
  STROM_CHECK(states.size() == ends.size(), "{} terms got {} tails", ends.size(), states.size());
  auto state = states.begin();
  for (const auto& [term, end] : ends) {
    if (state->exists && state->tail.needs(term.epoch, end)) {
      co_return make_error(ErrorCode::kRequestTimeOut, "the remote log of bucket {} ends at offset {} of {}",
                           term.bucket, state->tail.consolidated, end);
    }
    ++state;
  }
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
