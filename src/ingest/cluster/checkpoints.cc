#include "ingest/cluster/checkpoints.h"

#include <utility>

namespace strom::ingest::cluster {

using async::Task;

namespace {

std::vector<model::PipelineTable> mirrored_tables(const TableStates& states) {
  std::vector<model::PipelineTable> tables;
  tables.reserve(states.size());
  for (const auto& [source, state] : states) tables.push_back({source, state.target});
  return tables;
}

}  // namespace

std::vector<model::PipelineTable> Checkpoints::tables() const { return mirrored_tables(states_); }

void Checkpoints::put(const std::string& source, const TableState& state) {
  TableState& known = states_.at(source);
  if (known == state) return;
  known = state;
  ++changes_;
}

void Checkpoints::forget(const std::string& source) { changes_ += states_.erase(source); }

Task<Result<Worker::ForeignTables>> Checkpoints::send(const TableStates& states) {
  return worker_.store({.tables = mirrored_tables(states), .state = states_to_json(states)});
}

Task<Status> Checkpoints::store() {
  const uint64_t needed = changes_;
  if (stored_changes_ >= needed) co_return Status();
  const auto turn = co_await turns_.next();
  if (stored_changes_ >= needed) co_return Status();
  const uint64_t sent = changes_;
  const Worker::ForeignTables foreign = STROM_CO_TRY(co_await send(states_));
  if (!foreign.empty()) {
    co_return make_error(ErrorCode::kNetwork, "failed to store a checkpoint: pipeline {} owns table {}",
                         foreign.begin()->second, foreign.begin()->first);
  }
  stored_changes_ = sent;
  co_return Status();
}

Task<Result<Worker::ForeignTables>> Checkpoints::claim(TableStates added) {
  const auto turn = co_await turns_.next();
  Worker::ForeignTables all;
  while (!added.empty()) {
    TableStates wanted = states_;
    wanted.insert(added.begin(), added.end());
    Worker::ForeignTables foreign = STROM_CO_TRY(co_await send(wanted));
    if (foreign.empty()) break;
    if (std::erase_if(added, [&](const auto& table) { return foreign.contains(table.second.target); }) == 0)
      co_return make_error(ErrorCode::kNetwork, "another pipeline owns table {}", foreign.begin()->first);
    all.merge(foreign);
  }
  states_.merge(added);
  co_return all;
}

}  // namespace strom::ingest::cluster
