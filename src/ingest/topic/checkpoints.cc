#include "ingest/topic/checkpoints.h"

#include "ingest/names.h"

namespace strom::ingest::topic {

using async::Task;

namespace {

std::vector<model::PipelineTable> owned_tables(const TopicStates& states) {
  std::vector<model::PipelineTable> tables;
  for (const auto& [topic, state] : states) {
    tables.push_back({topic, state.table});
    tables.push_back({topic, state.letter_table});
  }
  return tables;
}

}  // namespace

Status name_tables(const std::vector<std::string>& topics, TopicStates& states) {
  std::vector<model::PipelineTable> taken = owned_tables(states);
  const auto take = [&](const std::string& wanted) {
    taken.push_back({.table = target_name(wanted, taken)});
    return taken.back().table;
  };
  Status status;
  for (const std::string& topic : topics) {
    if (states.contains(topic)) continue;
    if (states.size() < kMaxTopics) {
      states[topic].table = take(topic);
    } else {
      status = make_error(ErrorCode::kInvalidConfig,
                          "a pipeline can have {} topics; split --topics among several", kMaxTopics);
    }
  }
  for (auto& [topic, state] : states) {
    if (state.letter_table.empty()) state.letter_table = take(state.table + "_dlq");
  }
  return status;
}

Task<Result<Worker::ForeignTables>> Checkpoints::send(TopicStates states) {
  model::PipelineCheckpoint checkpoint{.tables = owned_tables(states), .state = states_to_json(states)};
  for (const auto& [topic, state] : states) {
    if (state.own_table < 0 || !filter_.selects(topic)) continue;
    for (const PartitionState& partition : state.partitions)
      checkpoint.topic_offsets[model::TableId(state.own_table)].emplace_back(partition.next);
  }
  // The coordinator still adds the version and the time.
  constexpr size_t kMaxBytes = model::kMaxPipelineCheckpointBytes - 64;
  size_t samples = kMaxSamples;
  while (samples > 0 && checkpoint.to_json().size() > kMaxBytes) {
    samples /= 2;
    checkpoint.state = states_to_json(states, samples);
  }
  lacks_samples_ = samples == 0;
  const model::PipelineCheckpoint& stored = worker_.checkpoint();
  if (checkpoint.state == stored.state && checkpoint.topic_offsets == stored.topic_offsets)
    co_return Worker::ForeignTables();
  co_return co_await worker_.store(std::move(checkpoint));
}

Task<Status> Checkpoints::store() {
  const auto turn = co_await turns_.next();
  const auto foreign = co_await send(states_);
  if (foreign.ok() && foreign->empty()) co_return Status();
  co_return make_error(
      ErrorCode::kNetwork, "failed to store a checkpoint: {}",
      foreign.ok() ? "another pipeline owns table " + foreign->begin()->first : foreign.error().message);
}

Task<Result<std::vector<model::IngestTableReport>>> Checkpoints::claim(std::vector<std::string> topics) {
  const auto turn = co_await turns_.next();
  TopicStates wanted = states_;
  std::vector<model::IngestTableReport> refused;
  if (const Status named = name_tables(topics, wanted); !named.ok()) {
    const auto first =
        std::ranges::find_if(topics, [&](const std::string& topic) { return !wanted.contains(topic); });
    refused.push_back({.source = *first,
                       .table = *first,
                       .state = model::IngestTableState::kStopped,
                       .error = named.error().message});
  }
  while (true) {
    const Worker::ForeignTables foreign = STROM_CO_TRY(co_await send(wanted));
    if (foreign.empty()) break;
    for (const auto& [topic, table] : owned_tables(wanted)) {
      if (!foreign.contains(table) || wanted.erase(topic) == 0) continue;
      refused.push_back(
          {.source = topic,
           .table = table,
           .state = model::IngestTableState::kStopped,
           .error = fmt::format("the table belongs to pipeline {}; exclude the topic from one of them",
                                foreign.at(table))});
    }
  }
  states_.merge(wanted);
  co_return refused;
}

}  // namespace strom::ingest::topic
