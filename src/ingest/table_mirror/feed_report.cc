// What a feed tells users and its promotion gate about its progress.
#include <algorithm>

#include "ingest/table_mirror/deleted_rows.h"
#include "ingest/table_mirror/feed.h"
#include "ingest/topic_mirror/targets.h"
#include "text/abridged_list.h"

namespace strom::ingest::table_mirror {

namespace {

constexpr std::chrono::seconds kUnreportedFailure{1};

}  // namespace

void Feed::report_ends(Millis asked) {
  topic_mirror::SourceEnds ends{
      .asked = asked, .copying = !table_.is_consistent(released_) || table_.has_pending_partitions()};
  for (const auto& [name, partition] : table_.session->partitions) {
    for (size_t i = 0; i < partition.buckets.size(); ++i) {
      const Bucket& bucket = partition.buckets[i];
      ends.copying = ends.copying || !bucket.cursor.verified();
      ends.shards.push_back({.shard = model::shard_name(static_cast<int32_t>(i), name),
                             .end = partition.source.offsets[i].end.value,
                             .mirrored = bucket.acknowledged});
    }
  }
  if (deletions_.has_surplus && !accepts_deleted_rows(worker_.pipeline())) {
    ends.refusal = fmt::format(
        "{}. If the target never had them, or may keep them, run `strom ingest alter {} --with-deleted-rows`",
        deletions_.text, worker_.pipeline().name);
  }
  table_.gate.take_ends(std::move(ends), topic_mirror::gate_time(worker_));
}

TargetStatus Feed::status() const {
  using State = model::IngestTableState;
  model::IngestTableReport report{
      .source = table_.name, .table = table_.state.target, .state = State::kStreaming};
  report.copied_rows =
      table_.state.copied_rows + (table_.session && table_.session->copy ? table_.session->copy->count : 0);
  if (table_.state.lake.step == LakeProgress::Step::kCopying) report.copied_rows += lake_.pending_rows();
  report.changes = rows_.changes();
  report.source_gone = gone_;
  model::MirrorProgress progress{.gaps = table_.state.gaps, .released_partitions = released_};
  table_.gate.describe(progress);
  if (gone_ && !table_.gate.promoted() && progress.request != 0) progress.refused = true;
  if (refusals_ > 1) {
    report.state = State::kStopped;
    report.error = failure_;
  } else if (!table_.gate.promoted() && !gone_ && !table_.is_consistent(released_)) {
    const bool replays = table_.session && table_.session->router && source_.can_scan() &&
                         table_.state.listed && !table_.needs_copy();
    report.state = table_.state.partitions.empty() && report.copied_rows == 0 ? State::kWaiting
                   : replays                                                  ? State::kCatchingUp
                                                                              : State::kCopying;
    report.estimated_rows = std::max(table_.state.estimated_rows, report.copied_rows);
  }
  if (!table_.gate.promoted() && !gone_) {
    if (refusals_ < 2 && table_.now() - failing_since_ >= kUnreportedFailure) report.retrying = failure_;
    progress.lag = worker_.lag_since(arrived_ms_);
    progress.lag_records = lag_records_;
  }
  if (!released_.empty() && !table_.gate.promoted()) {
    report.notes.push_back(fmt::format("the source has dropped partitions that the target keeps: {}",
                                       text::abridged_list(released_)));
  }
  if (!deletions_.text.empty() && !table_.gate.promoted()) report.notes.push_back(deletions_.text);
  if (target_.lacks_lake() && !table_.gate.promoted()) {
    report.notes.push_back(
        fmt::format("the source has a lake; `strom table alter {} --set {}=true` gives the target one",
                    table_.state.target, model::kLakeEnabledKey));
  }
  report.sync.number = synced_;
  report.mirror.set(std::move(progress));
  return {std::move(report), table_.gate.promoted() || gone_ ? std::nullopt : std::optional(arrived_ms_),
          lag_records_, tried_};
}

}  // namespace strom::ingest::table_mirror
