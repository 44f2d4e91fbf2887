#include "ingest/table_mirror/feed_state.h"

#include "async/join.h"
#include "ingest/target.h"
#include "ingest/topic_mirror/targets.h"
#include "model/mirror_guard.h"
#include "model/rebuild.h"
#include "model/store_settings.h"

namespace strom::ingest::table_mirror {

using async::Task;

FeedState::FeedState(FeedContext& shared, const std::string& source)
    : context(shared),
      worker(shared.supervisor.worker()),
      name(source),
      path(model::TablePath::parse(source).value()),
      state(shared.checkpoints.states().at(source)),
      target_path(worker.pipeline().target_path(state.target)),
      is_rebuild(model::rebuild_of(worker.pipeline()).has_value()),
      gate(topic_mirror::make_gate(worker, state.target)) {}

bool FeedState::is_consistent(const std::vector<std::string>& released) const {
  const auto is_behind = [](const BucketState& bucket) {
    return bucket.needs_copy || bucket.next < bucket.consistent;
  };
  return state.listed && std::ranges::none_of(state.partitions, [&](const auto& partition) {
           return !std::ranges::binary_search(released, partition.first) &&
                  std::ranges::any_of(partition.second.buckets, is_behind);
         });
}

Task<Result<std::optional<model::TableInfo>>> FeedState::find_source() {
  std::optional<model::TableInfo> source = STROM_CO_TRY(co_await context.source.find(path));
  if (source && is_rebuild && model::rebuild_pipeline_name(source->table_id) != worker.pipeline().name)
    source.reset();
  co_return source;
}

void FeedState::forget_successor() {
  if (is_rebuild && state.source_id >= 0) state = {.target = state.target};
}

Task<Status> FeedState::check_rebuild_plan(const model::TableInfo& source) {
  if (!is_rebuild || (source.schema_id.value == state.source_schema &&
                      model::setting_or(source.properties, model::kStartOffsetsKey) == state.truncations))
    co_return Status();
  co_return co_await restart_rebuild("the table has changed");
}

Task<Status> FeedState::restart_rebuild(std::string cause) {
  STROM_CO_TRY(
      co_await topic_mirror::drop_mirror_target(worker, target_path, model::TableId(state.target_id)));
  co_return Error{ErrorCode::kNetwork, std::move(cause)};
}

Error FeedState::needs_resync(std::string_view cause) const {
  if (is_rebuild) return Error{ErrorCode::kInvalidTable, std::string(cause)};
  return make_error(ErrorCode::kInvalidTable,
                    "{}. To copy the table again, run {}; to keep the target as it is, run `strom ingest "
                    "promote {} {} --force`",
                    cause, resync_command(worker.pipeline(), state.target), worker.pipeline().name,
                    state.target);
}

Error FeedState::broken(std::string_view cause) {
  state.broken = cause;
  return needs_resync(cause);
}

// Has the target fsynced, and hands the state to the next store. It closes the writers of idle partitions.
Task<Status> FeedState::checkpoint() {
  constexpr size_t kCheckpointsAtOnce = 8;
  std::vector<Partition*> dirty;
  for (auto& [key, partition] : session->partitions) {
    if (partition.dirty) dirty.push_back(&partition);
    if (!partition.dirty) co_await close_writer(partition);
  }
  const auto fsync = [this](Partition* partition) {
    return partition->writer->checkpoint(worker.deadline());
  };
  auto positions = co_await async::for_each(worker.loop(), dirty, kCheckpointsAtOnce, fsync);
  for (size_t i = 0; i < dirty.size(); ++i) {
    state.partitions.at(dirty[i]->source.name()).positions =
        STROM_CO_TRY(std::move(positions[i])).to_compact_text();
    dirty[i]->dirty = false;
  }
  context.checkpoints.put(name, state);
  session->copied = false;
  session->next_checkpoint = now() + worker.options().get(option::kIngestCheckpointInterval);
  co_return Status();
}

Task<Status> FeedState::store() {
  if (session) STROM_CO_TRY(co_await checkpoint());
  context.checkpoints.put(name, state);
  co_return co_await context.checkpoints.store();
}

model::SourceId FeedState::source_id(size_t bucket) const {
  return model::SourceId(worker.pipeline().first_source_id + static_cast<int32_t>(bucket));
}

Task<Status> FeedState::open_writer(Partition& partition) {
  if (partition.writer != nullptr) co_return Status();
  client::SourceWriterOptions options{
      .memory = worker.memory(),
      .partition = partition.source.path.partition,
      .mirror = client::SourceMirror{model::mirror_number(worker.pipeline().id), source_id(0),
                                     static_cast<int32_t>(partition.buckets.size())}};
  if (const auto known = state.partitions.find(partition.source.name()); known != state.partitions.end())
    options.checkpoint = STROM_CO_TRY(client::TablePositions::parse(known->second.positions));
  partition.writer = STROM_CO_TRY(co_await client::SourceWriter::open(worker.connection(), target_path,
                                                                      std::move(options), worker.deadline()));
  const model::TableInfo& target = partition.writer->table();
  if (target.table_id.value == state.target_id && target.schema_id.value == state.target_schema)
    co_return Status();
  co_return make_error(client::kSourceMustReplay, "table {} was altered concurrently", target_path);
}

Task<void> FeedState::close_writer(Partition& partition) {
  if (partition.writer != nullptr) co_await partition.writer->close();
  partition.writer.reset();
}

int64_t FeedState::records_behind(bool acknowledged) const {
  int64_t records = 0;
  for (const auto& [key, partition] : session->partitions) {
    const auto known = state.partitions.find(key);
    for (size_t i = 0; i < partition.buckets.size(); ++i) {
      const auto [start, end] = partition.source.offsets[i];
      int64_t next = known == state.partitions.end() ? start.value : known->second.buckets[i].next;
      if (acknowledged) next = std::max(start.value, partition.buckets[i].acknowledged);
      records += std::max<int64_t>(end.value - next, 0);
    }
  }
  return records;
}

bool FeedState::has_pending_partitions() const {
  return std::ranges::any_of(session->partitions, [&](const auto& partition) {
    return !state.partitions.contains(partition.first);
  });
}

bool FeedState::needs_copy() const {
  return std::ranges::any_of(state.partitions, [&](const auto& partition) {
    return (!session || session->partitions.contains(partition.first)) &&
           std::ranges::any_of(partition.second.buckets, &BucketState::needs_copy);
  });
}

client::Admin FeedState::admin() const { return worker.admin(model::mirror_number(worker.pipeline().id)); }

}  // namespace strom::ingest::table_mirror
