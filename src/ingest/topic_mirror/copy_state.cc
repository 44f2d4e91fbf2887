#include "ingest/topic_mirror/copy_state.h"

#include "base/logging.h"
#include "ingest/target.h"
#include "ingest/topic_mirror/targets.h"
#include "ingest/topic_mirror/topic_admission.h"

namespace strom::ingest::topic_mirror {

CopyState::CopyState(CopyContext& shared, std::string topic, std::optional<MirroredTopic> stored)
    : context(shared),
      worker(shared.supervisor.worker()),
      name(std::move(topic)),
      path(topic_target(worker, name)),
      table(path.to_string()),
      state(std::move(stored).value_or(MirroredTopic{.resync = worker.pipeline().resync_revision(table)})),
      gate(make_gate(worker, table)),
      complete_ms(state.compacted ? state.complete_ms : worker.wall_ms()) {
  const auto& offsets = worker.checkpoint().topic_offsets;
  const auto held = offsets.find(model::TableId(state.table_id));
  // Those that --set has lifted are set again by the first survey.
  if (held != offsets.end() && std::ranges::count(held->second, model::Offset(INT64_MAX)) == 0)
    holds = held->second;
}

bool CopyState::resyncs() const { return worker.pipeline().resync_revision(table) > state.resync; }

bool CopyState::stopped() const {
  return !gate.promoted() && (!source_stop.empty() || !target_stop.empty() || !record_stop.empty() ||
                              (!state.lost.empty() && !resyncs()));
}

std::string CopyState::resync_remedy() const {
  return fmt::format(
      "{} replaces the copy by a new one, after a drop that can be undone, and `strom ingest promote {} {} "
      "--force` keeps it as it is",
      resync_command(worker.pipeline(), name), worker.pipeline().name, name);
}

std::string CopyState::stop_reason() const {
  if (!source_stop.empty()) return source_stop;
  if (!state.lost.empty() && !resyncs()) return fmt::format("{}; {}", state.lost, resync_remedy());
  return target_stop.empty() ? record_stop : target_stop;
}

void CopyState::lose_history(std::string cause) {
  stop_fetching();
  if (!state.lost.empty()) return;
  log_warn("ingest", "mirrored topic stopped pipeline={} topic={} reason={}", worker.pipeline().name, name,
           cause);
  state.lost = std::move(cause);
  context.supervisor.hurry_listing();  // It may find a recreated topic, which is the clearer cause.
}

void CopyState::note_absence() {
  goal_ms.reset();
  if (settings && Millis(worker.wall_ms() - complete_ms) > settings->delete_retention) overdue = true;
}

int64_t CopyState::mirrored(size_t index) const {
  if (open && index < state.partitions.size())
    return writer->committed_end(model::BucketId(static_cast<int32_t>(index))).value;
  return index < partitions.size() ? partitions[index].committed : 0;
}

bool CopyState::must_close() const {
  return writer != nullptr && (gate.promoted() || stalled || stopped() || writer->failure());
}

bool CopyState::lacks_partitions() const { return state.partitions.size() < partitions.size(); }

void CopyState::stop_partition(int32_t index) {
  if (SourceFetcher* fetcher = std::exchange(partitions[index].fetcher, nullptr)) fetcher->stop(name, index);
}

void CopyState::stop_fetching() {
  for (int32_t i = 0; i < std::ssize(partitions); ++i) stop_partition(i);
}

// The partition's history is verified before another record is written.
void CopyState::interrupt(int32_t index, bool needs_survey) {
  stop_partition(index);
  partitions[index].in_doubt = true;
  if (!needs_survey) return;
  partitions[index].needs_round = context.rounds + 1;
  wants_marks = true;
  // An error that lasts is retried with the regular surveys.
  if (partitions[index].failures <= 2) context.supervisor.hurry_listing();
}

void CopyState::await_survey() {
  for (int32_t i = 0; i < std::ssize(partitions); ++i) {
    stop_partition(i);
    partitions[i].in_doubt = true;
    partitions[i].needs_round = context.rounds + 1;
  }
  wants_marks = true;
}

}  // namespace strom::ingest::topic_mirror
