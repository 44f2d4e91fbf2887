// The requests with which a table from a backup copy joins a running cluster. They need ALL on the cluster,
// and can be repeated. Lives on: the connection's loop. Format: docs/formats/backup.md. Fluss has no
// counterpart.
#pragma once

#include "client/connection.h"
#include "model/properties.h"
#include "model/table_path.h"

namespace strom::client {

struct TableAttachment {
  enum class Action : int32_t { kCheck = 0, kReserve = 1, kAttach = 2 };  // as on the wire

  Action action = Action::kCheck;
  model::TablePath path;
  std::string attempt;
  Buffer nodes;  // an archive
};

struct TableReservation {
  std::string attempt;
  model::TableId table;
  model::PartitionId first_partition;
};

struct AttachmentStatus {
  std::string cluster;
  model::Properties options;  // the coordinator's remote.data.dir and lake options, without secrets
  std::optional<TableReservation> reservation;
  std::vector<TableReservation> abandoned;  // by other attempts with the same name
  int32_t replication_factor = 1;
  // It is set if a dropped table's lake table had the name. If it is not empty, the new one must be there.
  std::optional<std::string> lake_location;
};

// Fails with kTableAlreadyExist if the name is taken, and with kInvalidConfig if the cluster cannot hold the
// table.
async::Task<Result<AttachmentStatus>> attach_table(Connection& connection, TableAttachment attachment,
                                                   async::Deadline deadline);

}  // namespace strom::client
