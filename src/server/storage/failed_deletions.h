// FailedDeletions: the remote files that this process has failed to delete. It does not delete segments and
// snapshots later by itself, because a repair or a restore may have adopted them by then. Once the store
// accepts deletions again, it tells their bucket's leader to search for orphans, which takes a new permit.
// Any thread, except run(). Rules: docs/formats/backup.md.
#pragma once

#include <map>
#include <mutex>
#include <set>

#include "async/scope.h"
#include "fs/file_system.h"
#include "metastore/metastore.h"

namespace strom::server {

class FailedDeletions {
 public:
  // If more fail, every bucket is searched once half of these are gone.
  static constexpr size_t kMaxPaths = 10'000;

  enum class Retry : uint8_t {
    kNone,
    kWait,  // A search would fail again, and leave another manifest behind.
    kDue,
  };

  // Takes the outcome of every deletion, and returns it.
  Status record(const std::string& path, bool is_directory, Status outcome);
  // Says whether to search a bucket's directory for orphans. kDue is returned once for each retry.
  Retry take_retry(const std::string& directory);
  size_t size() const;

  // Probes the store and keeps the health issue current, until `scope` stops. `files` deletes at once.
  async::Task<void> run(fs::FileSystem& files, metastore::Metastore& store, async::TaskScope& scope);
  // On the loop of run(): says why deletions fail, or is empty.
  const std::string& issue() const { return issue_; }

 private:
  struct Entry {
    bool is_directory = false;
    Retry retry = Retry::kWait;
    int refusals = 0;  // failures other than those of an outage
    int checks = 0;
    int checks_since_failure = 0;
    async::Instant next_check{0};
  };

  std::vector<std::pair<std::string, bool>> due_paths(async::Instant now);
  void schedule_retry(const std::string& path, async::Instant now);
  std::string describe(const Status& probed) const;

  mutable std::mutex mutex_;
  std::map<std::string, Entry> entries_;
  std::string last_refusal_;
  std::string cursor_;  // the path that was checked last
  std::string issue_;
  bool overflowed_ = false;
  std::optional<async::Instant> search_all_until_;
  std::set<std::string> searched_;
};

}  // namespace strom::server
