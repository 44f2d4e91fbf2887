// ReleasePermit: proof that the cluster still owns its remote files. Code that deletes or replaces a file
// that may have been committed takes one. Any thread. The rule is in docs/formats/backup.md.
#pragma once

#include "fs/file_system.h"

namespace strom::coordinator {
struct ReleaseGuard;
}  // namespace strom::coordinator

namespace strom::fs {

// A permit covers the files that were chosen before it was requested, and is not kept for later ones.
class ReleasePermit {
 public:
  // Stands for the coordinator's permit on a tablet server, after a request that needs one has succeeded.
  static ReleasePermit from_coordinator() { return {}; }

 private:
  friend struct coordinator::ReleaseGuard;
  ReleasePermit() = default;
};

inline async::Task<Status> release(ReleasePermit, FileSystem& files, async::EventLoop& loop, std::string path,
                                   async::Deadline deadline = {}) {
  return files.remove(loop, std::move(path), deadline);
}

inline async::Task<Status> release_all(ReleasePermit, FileSystem& files, async::EventLoop& loop,
                                       std::string directory) {
  return files.remove_all(loop, std::move(directory));
}

}  // namespace strom::fs
