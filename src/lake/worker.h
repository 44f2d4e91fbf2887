// Worker: asks the coordinator for tables that are due, runs a round for each, and reports the outcomes. Its
// heartbeats keep going while rounds block. Lives on: the connection's loop. Upstream counterpart:
// flink/tiering/source/enumerator.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "async/scope.h"
#include "client/lake.h"
#include "lake/round.h"

namespace strom::lake {

struct WorkerOptions {
  std::string name;
  size_t concurrent_tables = 4;
  size_t cache_bytes = size_t{128} << 20;  // of the tables that stay open between rounds
};

class Worker {
 public:
  // Must not block; the table is opened by its first refresh().
  using OpenTable = std::function<std::unique_ptr<TableTiering>(const model::TableInfo&)>;

  // Starts at once.
  Worker(client::Connection& connection, WorkerOptions options, OpenTable open_table);
  // Cancels the rounds, waits for them, and returns their tables to the coordinator.
  async::Task<void> stop();

 private:
  struct Table {
    model::TableInfo info;
    std::unique_ptr<TableTiering> lake;
    std::optional<client::TieringClaim> claim;  // while a round runs
    bool cancelled = false;
    client::TieringClaim previous;
    async::Instant last_used;
    size_t bytes = 0;  // as of its last round
  };

  async::Task<void> send_heartbeats();
  async::Task<Result<bool>> heartbeat(bool request_table, async::Deadline deadline);
  void start_round(const client::TieringClaim& claim);
  async::Task<void> tier(client::TieringClaim claim);
  async::Task<Result<bool>> open_and_run(client::TieringClaim claim);
  static void cancel(Table& table);
  void evict();
  size_t running() const;

  client::Connection& connection_;
  const WorkerOptions options_;
  const OpenTable open_table_;
  std::map<model::TableId, Table> tables_;
  client::TieringHeartbeat unreported_;
  async::WaitList round_ended_;
  async::TaskScope scope_;
};

}  // namespace strom::lake
