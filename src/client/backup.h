// The online backup of a cluster: its state, and a round on request. Lives on: the connection's loop. Usage:
// docs/operations/backup.md. Fluss has no counterpart.
#pragma once

#include <optional>
#include <string>

#include "client/connection.h"
#include "model/ids.h"

namespace strom::client {

struct BackupStatus {
  std::optional<std::string> directory;  // absent without strom.backup.dir
  std::optional<model::Timestamp> recovery_point;
  std::optional<model::Timestamp> last_checkpoint;
  std::optional<std::string> error;  // why backups fail
};

struct BackupRound {
  int32_t coordinator_epoch = 0;
  int64_t number = 0;
  std::optional<BackupStatus> outcome;  // absent while the round runs
};

async::Task<Result<BackupStatus>> backup_status(Connection& connection, async::Deadline deadline);
// Requests a round, or goes on waiting for `running`. Returns after about a second, even if the round has not
// ended. Fails if the round has failed.
async::Task<Result<BackupRound>> back_up(Connection& connection, std::optional<BackupRound> running,
                                         async::Deadline deadline);

}  // namespace strom::client
