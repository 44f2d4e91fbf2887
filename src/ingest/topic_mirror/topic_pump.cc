#include "ingest/topic_mirror/topic_pump.h"

#include "model/pipeline_registry.h"

namespace strom::ingest::topic_mirror {

using async::Task;

void TopicPump::tick() {
  constexpr size_t kMaxOpening = 32;
  take_turns();
  for (auto& [name, copy] : copies_) {
    copy->tick();
    if (copy->needs_work() && (copy->has_writer() || opening_ < kMaxOpening)) scope_.spawn(work_on(copy));
  }
}

Task<void> TopicPump::work_on(TopicCopy* copy) {
  const size_t opens = copy->has_writer() ? 0 : 1;
  opening_ += opens;
  co_await copy->work();
  opening_ -= opens;
}

Task<void> TopicPump::pump() {
  constexpr std::chrono::microseconds kYield{100};
  while (!stopping()) {
    // All writers share their memory.
    if (last_written_ != nullptr && last_written_->has_full_writer()) {
      co_await worker_.pause(Millis(2));
      continue;
    }
    draining_ = true;
    const bool had_live = co_await drain(context_.live.get());
    const bool had_backlog = co_await drain(context_.backlog.get());
    draining_ = false;
    if (had_backlog) backlog_served_ = worker_.loop().now();
    const bool has_backlog = context_.backlog != nullptr && context_.backlog->started() > 0;
    co_await worker_.pause(had_live || had_backlog ? async::Duration(kYield) : Millis(has_backlog ? 2 : 10));
  }
}

Task<bool> TopicPump::drain(SourceFetcher* fetcher) {
  if (fetcher == nullptr) co_return false;
  const std::span<const FetchedRun> runs = fetcher->take();
  if (!runs.empty() && !worker_.pipeline().setting(model::pipeline_setting::kRegistry).empty()) {
    SchemaIds ids;
    for (const FetchedRun& run : runs) {
      for (const kafka::Record& record : run.records) {
        if (record.key) ids.add(as_text(*record.key));
        if (record.value) ids.add(as_text(*record.value));
      }
    }
    co_await context_.schemas.fetch(std::move(ids));
  }
  for (const FetchedRun& run : runs) {
    const auto copy = copies_.find(run.topic);
    if (copy == copies_.end() || stopping()) continue;
    copy->second->records().receive(*fetcher, run);
    if (copy->second->has_full_writer()) last_written_ = copy->second;
  }
  co_return !runs.empty();
}

// The partitions that were served sit out until the others have had a turn, or get nothing even alone.
void TopicPump::take_turns() {
  constexpr std::chrono::seconds kTurn{2};
  constexpr Millis kIdleTurn{500};
  if (context_.backlog == nullptr) return;
  const async::Instant now = worker_.loop().now();
  bool all_again = context_.backlog->started() == 0 || now - backlog_served_ > kIdleTurn;
  if (!all_again && now >= turn_end_) {
    all_again =
        std::ranges::none_of(copies_, [](const auto& one) { return one.second->records().starves(); });
    for (auto& [name, copy] : copies_) copy->records().end_turn(!all_again);
    backlog_served_ = now;
  }
  if (now >= turn_end_ || context_.backlog->started() == 0) turn_end_ = now + kTurn;
  if (!all_again) return;
  for (auto& [name, copy] : copies_) copy->records().begin_turn();
}

}  // namespace strom::ingest::topic_mirror
