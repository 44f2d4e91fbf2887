// The backup directory, strom.backup.dir, and the metadata node that says how far its checkpoints are
// confirmed. Any loop. Format: docs/formats/backup.md. Fluss has no counterpart.
//     .strom_cluster
//     GENERATION/EPOCH-NUMBER.checkpoint
//     GENERATION/fence
#pragma once

#include <compare>

#include "base/options.h"
#include "fs/release_permit.h"
#include "model/ids.h"
#include "model/node_paths.h"
#include "server/storage/archive.h"

namespace strom::server::backup {

// The document of model::node_paths::kBackupProgress.
struct Progress {
  int64_t generation = 1;  // grows with each restore
  int64_t number = 0;      // of the last confirmed checkpoint
  model::Timestamp time = model::kNoTimestamp;
  model::Timestamp recovery_point = model::kNoTimestamp;  // the earliest of all tables

  std::string to_json() const;
  static Result<Progress> parse_json(std::string_view json);  // kCorruptRecord
};

// Orders checkpoints by age.
struct CheckpointId {
  int64_t generation = 0;
  int64_t number = 0;
  int64_t epoch = 0;
  friend auto operator<=>(const CheckpointId&, const CheckpointId&) = default;
};

// Returns remote.data.dir and the entries of remote.data.dirs, in the form of FileSystem::root().
Result<std::vector<std::string>> remote_roots(const Options& options, const fs::FileSystem& files);
// Returns strom.backup.dir in the same form, or an empty string if it is not set. Fails with kInvalidConfig
// if the other options rule out a backup there.
Result<std::string> backup_root(const Options& options, const fs::FileSystem& files);

// Returns the cluster ID in the marker file of `directory`, or nothing if it has no valid one.
async::Task<Result<std::optional<std::string>>> read_marker(fs::FileSystem& files, async::EventLoop& loop,
                                                            std::string directory,
                                                            async::Deadline deadline = {});
// Returns the cluster ID among `nodes`, or an empty string.
std::string cluster_of(const Nodes& nodes);

class Directory {
 public:
  struct Listing {
    int64_t generation = 0;                 // the highest; 0 if there is none
    std::vector<CheckpointId> checkpoints;  // of the highest generation that has any, oldest first
  };

  // `files` and `loop` outlive it. `deadline` applies to all calls together.
  Directory(fs::FileSystem& files, async::EventLoop& loop, std::string root, async::Deadline deadline = {})
      : files_(files), loop_(loop), root_(std::move(root)), deadline_(deadline) {}

  std::string path_of(const CheckpointId& id) const;
  async::Task<Result<Listing>> list() const;
  // Fails with kInvalidConfig if the directory is marked for another cluster; marks it if it is unmarked.
  async::Task<Status> claim(std::string cluster) const;
  async::Task<Status> write(CheckpointId id, Buffer archive) const;
  async::Task<Result<Nodes>> read(CheckpointId id) const;
  async::Task<Status> remove(fs::ReleasePermit permit, CheckpointId id) const;
  async::Task<Status> fence(int64_t generation) const;
  async::Task<Result<bool>> is_fenced(int64_t generation) const;

 private:
  fs::FileSystem& files_;
  async::EventLoop& loop_;
  const std::string root_;
  const async::Deadline deadline_;
};

}  // namespace strom::server::backup
