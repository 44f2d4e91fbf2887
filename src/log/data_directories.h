// DataDirectories: the data directories of a server, each with the logs of some buckets. One is enough. Of
// several each is on a disk of its own: when one fails, only its buckets are offline. Any thread, unless a
// function says "loop". Upstream counterpart: server/storage/LocalDiskManager.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "log/log_directory.h"

namespace strom::log {

// A log that is to be opened.
struct WantedLog {
  const model::PhysicalTablePath& table;
  model::TableBucket bucket;
  bool has_state = false;  // of a primary-key table
  bool is_new = false;     // the bucket was just made: no server can have rows of it
};

class DataDirectories {
 public:
  struct Config {
    std::vector<std::string> paths;  // none within another
    model::ServerId server;
    bool sync_before_ack = false;
    WriterThreads threads = {};
    uint64_t journal_bytes = kMaxJournalBytes;
    // Called once for each that goes offline after the start. Any thread.
    std::function<void()> went_offline = [] {};
  };
  // One that could not be opened: it stays so until the next start.
  struct Missing {
    std::string path;
    Error reason;
  };

  // Blocks. Opens all that can be opened, at least one. kInvalidConfig: another process has one of them, or
  // it belongs to another server.
  static Result<std::unique_ptr<DataDirectories>> open(async::Runtime& runtime, FileCache& files,
                                                       Config config);

  const std::vector<std::unique_ptr<LogDirectory>>& all() const { return directories_; }
  const std::vector<Missing>& missing() const { return missing_; }
  // Which start of the server this is, and since when it has lost nothing: no directory, and nothing in one.
  const model::ServerLife& life() const { return life_; }
  // Why nothing can be written any more; nothing while one of them works.
  std::optional<Error> offline() const;

  // The one that has the log of a bucket; null when none has.
  LogDirectory* find(const model::TableBucket& bucket) const;
  // The same, or where the log shall be made: in the one with the fewest of its kind. kLogStorage when it may
  // lie in one that is missing.
  Result<LogDirectory*> place(const WantedLog& log);

  // Loop: to be called at the end, when all logs are closed.
  async::Task<Status> shut_down(async::EventLoop& loop);

 private:
  DataDirectories() = default;
  Status join();
  Status set_old_copies_aside();

  std::vector<std::unique_ptr<LogDirectory>> directories_;
  std::vector<Missing> missing_;
  model::ServerLife life_;
  std::mutex placing_;
};

}  // namespace strom::log
