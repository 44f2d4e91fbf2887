// ReleaseGuard: keeps a cluster from releasing remote files if its metadata is outdated, or a restore has
// superseded it. A restore records itself before it reads the store, so it finds all files that were written
// before a check passed. Any loop. Format: docs/formats/backup.md. Fluss has no counterpart.
#pragma once

#include "fs/release_permit.h"
#include "model/ids.h"

namespace strom::coordinator {

// The references outlive it, and `deadline` applies to all calls.
struct ReleaseGuard {
  fs::FileSystem& files;
  async::EventLoop& loop;
  async::Deadline deadline = {};

  // `metadata` is the outcome of comparing the metadata with the descriptors. The check costs one listing,
  // and fails with kStorage or kRequestTimeOut. Most callers use Coordinator::permit_release().
  async::Task<Result<fs::ReleasePermit>> check(model::CoordinatorEpoch epoch, Status metadata) const;
  // Returns the coordinator epoch of the latest restore, or -1.
  async::Task<Result<model::CoordinatorEpoch>> last_restore() const;
  // Returns the error for a cluster whose epoch is below that.
  Error superseded() const;
  // Supersedes all coordinators with a lower epoch.
  async::Task<Status> record_restore(model::CoordinatorEpoch epoch) const;
};

}  // namespace strom::coordinator
