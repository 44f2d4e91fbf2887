// Checkpoints: the states of all tables of a mirror, which are stored as one document. Lives on: the worker's
// loop.
#pragma once

#include "async/turns.h"
#include "ingest/cluster/state.h"
#include "ingest/worker.h"

namespace strom::ingest::cluster {

class Checkpoints {
 public:
  Checkpoints(Worker& worker, TableStates states)
      : worker_(worker), states_(std::move(states)), turns_(worker.loop()) {}

  const TableStates& states() const { return states_; }
  std::vector<model::PipelineTable> tables() const;
  // The next store() includes these. The target must have fsynced what `state` says that it has.
  void put(const std::string& source, const TableState& state);
  void forget(const std::string& source);
  // Returns when all earlier changes are stored. Concurrent calls share a request.
  async::Task<Status> store();
  // Stores further tables, except those whose targets other pipelines own, which it returns.
  async::Task<Result<Worker::ForeignTables>> claim(TableStates added);

 private:
  async::Task<Result<Worker::ForeignTables>> send(const TableStates& states);

  Worker& worker_;
  TableStates states_;
  uint64_t changes_ = 0;
  uint64_t stored_changes_ = 0;
  async::Turns turns_;
};

}  // namespace strom::ingest::cluster
