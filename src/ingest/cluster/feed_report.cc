// What a feed tells users and its promotion gate about its progress.
#include <algorithm>

#include "ingest/cluster/feed.h"
#include "ingest/mirror/targets.h"
#include "text/abridged_list.h"

namespace strom::ingest::cluster {

namespace {

constexpr std::chrono::seconds kUnreportedFailure{1};

}  // namespace

int64_t Feed::records_behind(bool acknowledged) const {
  int64_t records = 0;
  for (const auto& [name, partition] : session_->partitions) {
    const auto known = state_.partitions.find(name);
    for (size_t i = 0; i < partition.buckets.size(); ++i) {
      const auto [start, end] = partition.source.offsets[i];
      int64_t next = known == state_.partitions.end() ? start.value : known->second.buckets[i].next;
      if (acknowledged) next = std::max(start.value, partition.buckets[i].acknowledged);
      records += std::max<int64_t>(end.value - next, 0);
    }
  }
  return records;
}

bool Feed::has_pending_partitions() const {
  return std::ranges::any_of(session_->partitions, [&](const auto& partition) {
    return !state_.partitions.contains(partition.first);
  });
}

bool Feed::needs_copy() const {
  return std::ranges::any_of(state_.partitions, [&](const auto& partition) {
    return (!session_ || session_->partitions.contains(partition.first)) &&
           std::ranges::any_of(partition.second.buckets, &BucketState::needs_copy);
  });
}

bool Feed::is_consistent() const {
  const auto is_behind = [](const BucketState& bucket) {
    return bucket.needs_copy || bucket.next < bucket.consistent;
  };
  return state_.listed && std::ranges::none_of(state_.partitions, [&](const auto& partition) {
           return !std::ranges::binary_search(released_, partition.first) &&
                  std::ranges::any_of(partition.second.buckets, is_behind);
         });
}

void Feed::report_ends(Millis asked) {
  mirror::SourceEnds ends{.asked = asked, .copying = !is_consistent() || has_pending_partitions()};
  for (const auto& [name, partition] : session_->partitions) {
    for (size_t i = 0; i < partition.buckets.size(); ++i) {
      const Bucket& bucket = partition.buckets[i];
      ends.copying = ends.copying || !bucket.cursor.verified();
      ends.shards.push_back({.shard = model::shard_name(static_cast<int32_t>(i), name),
                             .end = partition.source.offsets[i].end.value,
                             .mirrored = bucket.acknowledged});
    }
  }
  gate_.take_ends(std::move(ends), mirror::gate_time(worker_));
}

TargetStatus Feed::status() const {
  using State = model::IngestTableState;
  model::IngestTableReport report{.source = name_, .table = state_.target, .state = State::kStreaming};
  report.copied_rows = state_.copied_rows + (session_ && session_->copy ? session_->copy->count : 0);
  report.changes = changes_;
  report.source_gone = gone_;
  model::MirrorProgress progress{.gaps = state_.gaps, .released_partitions = released_};
  gate_.describe(progress);
  if (gone_ && !gate_.promoted() && progress.request != 0) progress.refused = true;
  if (refusals_ > 1) {
    report.state = State::kStopped;
    report.error = failure_;
  } else if (!gate_.promoted() && !gone_ && !is_consistent()) {
    const bool replays = session_ && session_->router && source_.can_scan() && state_.listed && !needs_copy();
    report.state = state_.partitions.empty() ? State::kWaiting
                   : replays                 ? State::kCatchingUp
                                             : State::kCopying;
    report.estimated_rows = std::max(state_.estimated_rows, report.copied_rows);
  }
  if (!gate_.promoted() && !gone_) {
    if (refusals_ < 2 && now() - failing_since_ >= kUnreportedFailure) report.retrying = failure_;
    progress.lag = worker_.lag_since(arrived_ms_);
    progress.lag_records = lag_records_;
  }
  if (!released_.empty() && !gate_.promoted()) {
    report.notes.push_back(fmt::format("the source has dropped partitions that the target keeps: {}",
                                       text::abridged_list(released_)));
  }
  if (lacks_lake_ && !gate_.promoted()) {
    report.notes.push_back(
        fmt::format("the source has a lake; `strom table alter {} --set {}=true` gives the target one",
                    state_.target, model::kLakeEnabledKey));
  }
  report.sync.number = synced_;
  report.mirror.set(std::move(progress));
  return {std::move(report), gate_.promoted() || gone_ ? std::nullopt : std::optional(arrived_ms_), lag_records_};
}

}  // namespace strom::ingest::cluster
