// InitialCopy: starts the waiting tables, and empties and fills their targets, one table at a time. Lives on:
// the worker's loop.
//
// Without a key, a row must be written exactly once. The copy of an append-only table therefore reads one
// snapshot that matches the table's start in the stream, and begins again in a new target if it loses that.
#pragma once

#include "ingest/database/catalog.h"

namespace strom::ingest::database {

class InitialCopy {
 public:
  InitialCopy(TableSet& tables, Checkpointer& checkpointer, ColumnFollower& columns, Catalog& catalog)
      : tables_(tables),
        worker_(tables.worker),
        checkpointer_(checkpointer),
        columns_(columns),
        catalog_(catalog) {}

  async::Task<Status> start_tables();
  // Returns the table that copy_some() works on, or null if there is none.
  Table* next_table() const;
  // Deletes or copies one page.
  async::Task<Status> copy_some();

 private:
  // A page that was read while the previous one was written.
  struct Ahead {
    SourceTable table;
    TableState state;  // Any other event than a page or a checkpoint changes it, and so discards the page.
    Result<CopyPage> page;
  };

  async::Task<Result<bool>> ensure_history(Table& table);
  async::Task<Status> start_table(Table& table);
  async::Task<Status> start_target(Table& table, LogPosition position);
  async::Task<Status> recreate_log(Table& table);
  async::Task<Result<CopyPage>> read_page(Table& table);
  async::Task<Status> write_page(Table& table, CopyPage& page);

  TableSet& tables_;
  Worker& worker_;
  Checkpointer& checkpointer_;
  ColumnFollower& columns_;
  Catalog& catalog_;
  std::optional<Ahead> ahead_;
};

}  // namespace strom::ingest::database
