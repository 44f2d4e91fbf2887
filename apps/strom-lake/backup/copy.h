// One run of `strom backup copy`:
//     take the hold -> capture -> transfer the missing files -> write the checkpoint -> expire -> release
// Blocks. Rationale: docs/decisions/0091-backup-copies.md.
#pragma once

#include "admin/session.h"
#include "backup_copy/run.h"

namespace strom::app {

struct CopyRequest {
  std::string destination;  // a backup_copy::Address
  Millis keep{0};
  model::Properties options;  // a server's s3.* and datalake.* keys
  // Fails once the command is to end. Any thread.
  std::function<Status()> interrupted;
  std::function<void(const std::string&)> warn;
};

struct CopySummary {
  std::string destination;
  model::Timestamp time;
  model::Timestamp recovery_point;
  size_t tables = 0;
  size_t files = 0;
  uint64_t bytes = 0;
  backup_copy::Progress copied;
  backup_copy::Expired expired;
};

Result<CopySummary> copy_backup(admin::Session& session, const CopyRequest& request);

}  // namespace strom::app
