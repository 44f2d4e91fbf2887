// Clients: all who use the servers of a run at once: writers, keepers, readers, and perhaps one who changes
// tables. Used from outside of the world's loops.
#pragma once

#include "tests/sim/inspector.h"
#include "tests/sim/keeper.h"
#include "tests/sim/outcome.h"
#include "tests/sim/reader.h"
#include "tests/sim/schema_changes.h"
#include "tests/sim/writer.h"

namespace strom::sim {

class Clients {
 public:
  // `cluster`: null when there is one server.
  Clients(async::SimWorld& world, History& history, Whereabouts* cluster = nullptr)
      : world_(world), history_(history), cluster_(cluster) {}

  // Makes the tables, and lets all begin. The buckets that it has made.
  std::vector<model::TableBucket> start(Inspector& inspector, bool schema_changes);
  // Starts another writer and a reader for these buckets of a log table.
  Writer& add_log(const std::vector<model::TableBucket>& buckets);
  // Starts a keeper and a reader for the primary-key table, instead of start().
  void add_keyed(const std::vector<model::TableBucket>& buckets);
  // A power loss may have taken rows that were acknowledged. Called before the server is back.
  void expect_older_rows();
  // One of the readers starts again at offset 0.
  void rewind_a_reader() { readers_.at(world_.random(0, readers_.size() - 1))->rewind(); }
  // Nothing new is sent; returns when all was acknowledged.
  void finish();
  // Every reader gets to the end of every bucket.
  void check_readers(SimClient& client);
  void stop();

  std::vector<std::string> machines() const;
  SchemaChanges* schema_changes() { return schema_changes_.get(); }  // null without
  void count(Outcome& outcome) const;

 private:
  void add_reader(const std::vector<model::TableBucket>& buckets);

  async::SimWorld& world_;
  History& history_;
  Whereabouts* cluster_;
  std::vector<std::unique_ptr<Writer>> writers_;
  std::vector<std::unique_ptr<Keeper>> keepers_;
  std::vector<std::unique_ptr<Reader>> readers_;
  std::unique_ptr<SchemaChanges> schema_changes_;
};

}  // namespace strom::sim
