// LakeCatalog: the coordinator's calls of the lake catalog, one at a time, and what becomes of the lake
// tables of dropped tables (LAKE-16). Lives on: the coordinator's loop. Written down in
// docs/formats/lake-children.md.
#pragma once

#include "async/turns.h"
#include "coordinator/coordinator.h"
#include "coordinator/lake/ports.h"

namespace strom::coordinator {

class LakeCatalog {
 public:
  // All outlive it. Without a port, lake DDL fails.
  LakeCatalog(Coordinator& coordinator, LakePort* port, async::TaskScope& scope)
      : coordinator_(coordinator), port_(port), scope_(scope), turns_(scope.loop()) {}

  // These take the catalog's turn, so no table takes the name meanwhile.
  // Submits the event once the table's lake table, if it has one, is back under its name.
  async::Task<Status> submit_undrop(UndropTable event, std::string client);
  // Makes room for the lake table of a table that is being restored, unless `dry_run`. Returns nothing if no
  // dropped table has had that name, and otherwise DroppedLakeOutcome::location.
  async::Task<Result<std::optional<std::string>>> vacate(TablePath lake_path, model::LakeFormat format,
                                                         bool dry_run);
  // Deletes a dropped table's lake table, and then its entry, whose data is deleted already.
  async::Task<Result<model::DroppedLakeOutcome>> purge_dropped(TableId table, std::string client);
  // Deletes the lake table of a table that was dropped without an entry, and returns that table's ID.
  async::Task<Result<std::optional<TableId>>> purge_orphan(TablePath path, std::optional<TableId> table);

  // Fails if the lake table of this table, which may be dropped, may still be another cluster's.
  Status check_purge(TableId table) const;

  auto turn() { return turns_.next(); }
  async::Deadline deadline();
  // The caller of these has the turn.
  // It moves the lake tables of dropped tables out of the way of a new one.
  async::Task<Status> apply(LakeOperation operation, async::Deadline deadline);
  // The table exists, or else nothing happens. kMoveBack also moves other lake tables away from its name.
  async::Task<Status> apply_to_existing(model::DroppedLakeAction action, TableId table,
                                        async::Deadline deadline);

 private:
  // `existing` counts as dropped if its lake table has this name.
  async::Task<Result<model::DroppedLakes>> dropped_lakes(TablePath lake_path, model::LakeFormat format,
                                                         std::optional<TablePath> existing = std::nullopt);
  Status check_in_time(const TablePath& path, async::Deadline deadline) const;
  async::Task<Result<model::DroppedLakeOutcome>> apply_to_dropped(DroppedLakeOperation operation,
                                                                  async::Deadline deadline);
  async::Task<Result<model::DroppedLakeOutcome>> apply_to_entry(model::DroppedLakeAction action,
                                                                TableId table, async::Deadline deadline);

  Coordinator& coordinator_;
  LakePort* const port_;
  async::TaskScope& scope_;
  async::Turns turns_;
};

}  // namespace strom::coordinator
