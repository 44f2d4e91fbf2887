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
  std::optional<std::string> error;                          // why backups fail
  std::optional<std::string> copy_directory = std::nullopt;  // of scheduled copies, or else of the last copy
  std::optional<model::Timestamp> last_copy = std::nullopt;  // the time of its checkpoint
  std::optional<model::Timestamp> copying_since = std::nullopt;
  std::optional<std::string> copy_error = std::nullopt;  // why scheduled copies fail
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
// The same, but the round also moves the rows of diskless tables into their remote logs.
async::Task<Result<BackupRound>> back_up_for_copy(Connection& connection, std::optional<BackupRound> running,
                                                  async::Deadline deadline);

// See BackupHoldRequest in rpc/proto/backup_copy.proto.
struct HoldRequest {
  enum class Action : uint8_t { kTake, kRenew, kCheckpoint, kRelease };
  Action action = Action::kTake;
  int64_t run = 0;
  std::string destination = {};
  std::optional<model::Timestamp> copied = std::nullopt;
};

struct HoldResponse {
  std::optional<std::string> held_for;  // the destination of another run that has the hold
  Millis timeout{0};
  std::string cluster;
  std::vector<std::string> roots;
  std::string backup_dir;
  std::vector<std::string> warehouses;
  std::string checkpoint_path;
  model::Timestamp checkpoint_time;
};

// Takes, renews or releases the hold that keeps remote files for a copy. Needs ALL on the cluster.
async::Task<Result<HoldResponse>> hold_backup(Connection& connection, HoldRequest request,
                                              async::Deadline deadline);

}  // namespace strom::client
