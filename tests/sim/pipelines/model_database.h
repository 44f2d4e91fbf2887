// ModelDatabase: the tables, log and replication slot of a simulated source. Its dialect decides how changes
// without rows become known: PostgreSQL shows them in its catalog, and MySQL in its log.
#pragma once

#include <map>

#include "async/sim.h"
#include "ingest/source.h"

namespace strom::sim {

struct ModelTable {
  using Rows = std::map<int64_t, format::RowValue>;  // by the first column

  std::shared_ptr<const ingest::SourceTable> definition;
  Rows rows = {};
  // The last transaction is in the log, but queries still see these rows. It ends before the next one.
  std::optional<Rows> visible_rows = {};
  ingest::LogPosition last_commit = 0;
  // What PostgreSQL's catalog has shown of the table. The marker is the length of this list.
  std::vector<ingest::Doubt> footprint = {};

  const Rows& query() const { return visible_rows ? *visible_rows : rows; }
};

struct ModelDatabase {
  enum class Dialect : uint8_t { kPostgres, kMySql };
  struct Transaction {
    ingest::LogPosition commit = 0;
    std::vector<ingest::SourceEvent> events;
  };
  // A replica that takes over has the same transactions at other positions.
  static constexpr ingest::LogPosition kPositionsPerServer = 1'000'000;

  async::SimWorld& world;
  Dialect dialect = Dialect::kPostgres;
  std::map<std::string, ModelTable> tables = {};
  std::vector<Transaction> log = {};
  ingest::LogPosition end = 100;  // Like all positions here, it lacks the offset of the server.
  int64_t server = 1;
  int64_t restarts = 0;  // Each breaks all connections.
  bool is_down = false;
  ingest::LogPosition streamed_end = UINT64_MAX;  // The stream lags, and has nothing past this position.
  int64_t next_id = 1;

  int64_t slot = 0;  // It is 0 without one, and grows with each new slot.
  bool slot_is_invalid = false;
  ingest::LogPosition retained_from = 0;
  const void* slot_reader = nullptr;

  bool is_postgres() const { return dialect == Dialect::kPostgres; }
  ModelTable* find(const std::string& id);
  // Returns a table with the columns `id` and `v`, and without rows.
  ModelTable& create(const std::string& name, bool append_only);
  // Applies upserts and deletes, and logs them as one transaction.
  void write(ModelTable& table, std::vector<ingest::SourceEvent> events, bool visible);
  // Makes a change without rows known, through the log or through the catalog.
  void log_doubt(ModelTable& table, ingest::Doubt doubt, std::vector<ingest::ColumnRename> renames = {});
  void reveal(ModelTable& table, ingest::Doubt doubt, std::vector<ingest::ColumnRename> renames = {});
  void lose_log();
};

}  // namespace strom::sim
