// Checkpointer: stores the state of a database pipeline. The targets fsync, then the coordinator stores the
// state, and only then may the source release its log. Lives on: the worker's loop.
#pragma once

#include "async/join.h"
#include "ingest/database/table_set.h"

namespace strom::ingest::database {

class Checkpointer {
 public:
  explicit Checkpointer(TableSet& tables) : tables_(tables), worker_(tables.worker) {}

  // Returns when the present state is stored. `renewed` is the state of a history that is about to be
  // renewed.
  async::Task<Status> store(std::string renewed = {});
  // Begins a checkpoint when one is due, and confirms the last one once it is stored.
  async::Task<Status> tend(bool streaming);
  // Waits for the checkpoint that tend() has begun. A table's writer must stay open until then.
  async::Task<Status> join();
  // Lets the source release the log that no table needs. It requires a running stream.
  async::Task<Status> confirm();

 private:
  async::Task<Status> write(std::string renewed);
  async::Task<Result<TableState>> make_durable(Table& table, TableState state);

  TableSet& tables_;
  Worker& worker_;
  LogPosition saved_reached_ = 0;
  std::optional<async::Started<Status>> background_;
};

}  // namespace strom::ingest::database
