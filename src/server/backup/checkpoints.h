// Checkpoints: writes the metadata to the backup directory at each strom.backup.interval, and soon after DDL
// and changes of users or ACLs.
//     check the directory -> capture -> write -> read the fence -> confirm in the store -> delete older ones
// Lives on: the home shard, for one term of a coordinator. Format: docs/formats/backup.md.
#pragma once

#include "async/turns.h"
#include "server/backup/directory.h"
#include "server/backup/mirror.h"

namespace strom::server::backup {

class Checkpoints {
 public:
  // All outlive it. `files` deletes at once.
  Checkpoints(async::Runtime& runtime, async::EventLoop& loop, coordinator::Coordinator& coordinator,
              fs::FileSystem& files, std::string root);
  // To be called once the coordinator has started.
  void start();
  async::Task<void> stop() { return scope_.stop(); }

  // To be called with the writes of each event. `urgent` brings the next checkpoint forward.
  void on_commit(const std::vector<metastore::Operation>& writes, bool urgent);
  // Records that remote storage has the table's rows that were acknowledged before `time`.
  void set_uploaded(model::TableId table, model::Timestamp time) { uploaded_[table] = time; }
  // The same for all tables that have no time of their own.
  void set_uploaded_default(model::Timestamp time);
  model::Timestamp uploaded(model::TableId table) const;
  // Returns when a checkpoint that began after the call is confirmed.
  async::Task<Status> take();
  // The same, but returns its path and time, and spares its file until the next call or forget_spared().
  async::Task<Result<std::pair<std::string, model::Timestamp>>> take_and_spare();
  void forget_spared() { spared_.reset(); }

  const std::string& root() const { return root_; }
  // The last confirmed checkpoint, which may be an earlier coordinator's.
  const Progress& confirmed() const { return confirmed_; }
  const Status& last_attempt() const { return last_attempt_; }

 private:
  async::Task<void> run();
  async::Task<Status> request();
  async::Task<Status> take_in_turn();
  async::Task<Status> attempt();
  async::Task<Result<metastore::Operation>> read_progress();
  Status check_listing(const Directory::Listing& listing) const;
  async::Task<Result<Buffer>> capture(Progress& next);

  async::Runtime& runtime_;
  coordinator::Coordinator& coordinator_;
  fs::FileSystem& files_;
  const std::string root_;
  Mirror mirror_;
  std::map<model::TableId, model::Timestamp> uploaded_;
  std::optional<model::Timestamp> uploaded_default_;
  bool has_progress_ = false;  // the store has the node
  Progress confirmed_;
  std::optional<CheckpointId> written_;  // the last that this coordinator tried to write
  std::optional<CheckpointId> spared_;
  size_t last_bytes_ = 0;
  Status last_attempt_;
  bool wanted_ = true;
  async::WaitList wake_;
  async::Turns turns_;
  async::TaskScope scope_;
};

}  // namespace strom::server::backup
