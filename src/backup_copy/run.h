// Run: one addition of a checkpoint to a vault. The caller has the cluster's hold, but a clone or a
// restored copy has its own. Of two runs that overlap, at most one commits.
//     open -> store the files that the vault lacks -> commit the checkpoint -> expire
// Lives on: one loop. Format: docs/formats/backup-copy.md.
#pragma once

#include <set>
#include <unordered_map>

#include "async/scope.h"
#include "backup_copy/transfer.h"
#include "backup_copy/vault.h"

namespace strom::backup_copy {

inline constexpr std::string_view kJournalDir = "journal";
inline constexpr std::string_view kDamagedDir = "damaged";

// Writes the objects of `files` into a note at `path`, which is relative to the vault.
async::Task<Status> write_note(const Vault& vault, async::EventLoop& loop, const std::string& path,
                               std::vector<File> files);

struct Expired {
  size_t checkpoints = 0;
  size_t files = 0;
};

class Run {
 public:
  // `check` fails once the run must end. The references outlive it.
  Run(const Vault& vault, async::EventLoop& loop, uint64_t id, std::function<Status()> check)
      : vault_(vault), loop_(loop), id_(fmt::format("{:016x}", id)), check_(std::move(check)) {}

  // Finds what earlier runs have stored intact.
  async::Task<Status> open();
  // Gives each file an object and its checksum, and transfers those that need it. A checksum other than 0 is
  // verified. It may be repeated after a failure, with the same files or others.
  async::Task<Status> store(std::vector<File*> files, Reader from, Progress& progress,
                            std::function<void()> on_progress);
  // Raises the checkpoint's time if the vault has a later one, since the newest must be this one. Fails
  // with kInvalidConfig if another run has added a checkpoint since open().
  async::Task<Status> commit(Checkpoint& checkpoint);
  // Deletes the cluster's checkpoints that are older than `keep`, and then the objects that no checkpoint
  // lists.
  async::Task<Result<Expired>> expire(const Checkpoint& committed, Millis keep);

  const std::vector<std::string>& warnings() const { return warnings_; }

 private:
  void remember(const Checkpoint& source);
  async::Task<Status> read_note(std::string path, bool lists_damage);
  async::Task<Status> write_journal(const std::vector<File*>& files, const std::vector<Move>& moves);
  async::Task<void> keep_journal(const std::vector<File*>& files, const std::vector<Move>& moves,
                                 async::TaskScope& scope);
  async::Task<Status> check_unrivalled(std::optional<model::Timestamp> own);
  void spare(const Checkpoint& checkpoint);
  async::Task<Status> remove_file(std::string path);
  async::Task<Status> remove_files(std::vector<std::string> paths);

  struct Stored {
    std::string object;
    uint32_t crc32c = 0;
  };

  const Vault& vault_;
  async::EventLoop& loop_;
  const std::string id_;
  const std::function<Status()> check_;
  std::vector<model::Timestamp> checkpoints_;       // before this run
  std::map<std::string, uint64_t> objects_;         // their sizes by name; later only the unused ones
  std::unordered_map<std::string, Stored> stored_;  // by the path, size and version of a file
  std::string journal_suffix_;                      // names the newest of `checkpoints_`
  std::set<std::string> damaged_;
  std::vector<std::string> notes_;  // These paths are deleted after the commit.
  std::set<std::string> used_directories_;
  uint64_t next_number_ = 0;
  std::vector<std::string> warnings_;
};

}  // namespace strom::backup_copy
