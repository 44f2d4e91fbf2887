// Reads every object of a vault's checkpoints, and compares it with its size and checksum. Lives on: one
// loop.
#pragma once

#include "backup_copy/transfer.h"
#include "backup_copy/vault.h"

namespace strom::backup_copy {

struct VerifiedCheckpoint {
  model::Timestamp time;
  size_t damaged_files = 0;
  std::string damage;  // the first fault; empty if it can be restored
};

struct Verification {
  std::vector<VerifiedCheckpoint> checkpoints;  // oldest first, without those that have expired meanwhile
  std::vector<File> damaged;                    // of the last, from which the next run takes its objects
};

// Reads each object once. Fails only if the store does.
async::Task<Result<Verification>> verify(const Vault& vault, async::EventLoop& loop,
                                         std::vector<model::Timestamp> times, Progress& progress,
                                         std::function<Status()> on_progress);

}  // namespace strom::backup_copy
