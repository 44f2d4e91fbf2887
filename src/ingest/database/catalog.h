// Catalog: follows the source's list of tables, with the new, skipped, changed, replaced and dropped ones.
// Lives on: the worker's loop.
//
// The catalog is ahead of the stream, by days after a pause. A table that was dropped, renamed or replaced
// therefore drains: it keeps following up to the position at which the catalog was read. The source cannot
// describe or repair it any more, so the drain ends early at a change that would need either.
#pragma once

#include "ingest/database/column_follower.h"

namespace strom::ingest::database {

class Catalog {
 public:
  Catalog(TableSet& tables, ColumnFollower& columns)
      : tables_(tables), worker_(tables.worker), columns_(columns) {}

  // It may add tables, and change the stage of any.
  async::Task<Status> read();
  // Reads the catalog if a table has drained.
  async::Task<Status> end_drains();
  // Returns a page of a copy or a pass, or nothing if its table has stopped or changed. It may call read().
  async::Task<Result<std::optional<CopyPage>>> accept_page(Table& table, Result<CopyPage> page);
  // Interrupts the idle tables for whose sake the source would discard the log that the others need, too.
  void release_positions();

 private:
  // Removes the skipped tables that have not started, and returns the warnings of all.
  std::vector<model::SourceWarning> skip_tables(std::vector<SourceTable>& described) const;
  void stop_if_all_are_lost(const std::vector<SourceTable>& described);
  bool make_room_for_table();
  Status add_table(SourceTable described);
  async::Task<Status> follow_table(Table& table);
  async::Task<Result<bool>> must_drain(Table& table);
  bool is_draining(const Table& table) const;

  TableSet& tables_;
  Worker& worker_;
  ColumnFollower& columns_;
  std::optional<int64_t> retention_limit_;
};

}  // namespace strom::ingest::database
