// Supervisor: one run of a pipeline whose targets advance independently: typed topics, mirrored topics or
// mirrored tables. It lists the source, claims new targets, stores checkpoints, answers syncs and reports. A
// subclass knows the source and the checkpoint's format. Lives on: the worker's loop. Fluss has no
// counterpart.
#pragma once

#include "ingest/syncs.h"

namespace strom::ingest {

struct TargetStatus {
  model::IngestTableReport report;
  // The target has what its source had at this time. It is absent if the target no longer follows a source.
  std::optional<int64_t> arrived_ms = {};
  std::optional<int64_t> lag_records = {};
  // A stopped target that tries again for each sync has been tried for this one.
  int64_t tried_sync = INT64_MAX;
};

class Target {
 public:
  virtual ~Target() = default;
  // Works until the supervisor stops or a user must act. Returns false if the pipeline may forget the target.
  virtual async::Task<bool> run() { co_return true; }
  virtual TargetStatus status() const = 0;
};

class Supervisor {
 public:
  virtual ~Supervisor() = default;
  // Works as a Worker::Driver. All targets have returned from run() by the end.
  async::Task<Status> run();

  // The rest is for the targets.
  Worker& worker() const { return worker_; }
  bool stopping() const { return ended_ || worker_.stopping(); }
  size_t target_count() const { return targets_.size(); }
  // The last sync that has begun. A target reaches it with what its source has at any later time.
  int64_t sync() const { return syncs_.listed(); }
  // Why the last listing of the source has failed, or an empty string.
  std::string source_error() const { return listing_.ok() ? "" : listing_.error().message; }
  void hurry_listing() { hurries_ = true; }
  // Returns when the present state of all targets is stored. Concurrent calls share a checkpoint.
  async::Task<Status> store();
  // Returns the ticket of the next checkpoint, for has_stored().
  int64_t next_ticket() const { return begun_ + 1; }
  // Returns that ticket too, and has the checkpoint begin soon.
  int64_t store_soon();
  bool has_stored(int64_t ticket) const { return stored_ >= ticket; }

 protected:
  struct Pace {
    Millis listing;          // between the beginnings of two listings
    Millis hurried_listing;  // between the end of one and an urgent next one
    Millis checkpoint;
  };
  struct Listing {
    bool has_added = false;  // checkpoint() has new sources
    // These replace the earlier refusals. They are absent if it has not looked for new sources.
    std::optional<std::vector<model::IngestTableReport>> refusals = {};
  };

  // `noun` is "topic" or "table".
  Supervisor(Worker& worker, std::string_view noun);
  static model::IngestTableReport refusal(model::PipelineTable table, std::string reason);
  // Ends the run with this error.
  void fail(const Error& error);
  bool has_listed() const { return has_listed_; }

  virtual Pace pace() const = 0;
  // Reads the source after the request of this sync, and adds its new topics or tables to the checkpoint.
  virtual async::Task<Result<Listing>> list(int64_t sync) = 0;
  // Whether this error of list() ends the run, so that the next one connects anew.
  virtual bool needs_restart(const Error& error) const = 0;
  virtual model::PipelineCheckpoint checkpoint() = 0;
  // Removes a source that has no running target from the checkpoint.
  virtual void forget(const std::string& source) = 0;
  // Makes the target of a source that the stored checkpoint lists, or returns null if it has none now.
  virtual std::unique_ptr<Target> open(const model::PipelineTable& table) = 0;
  // Adds the warnings and the member `mirror`, whose `sync_waits_for` may stay empty.
  virtual void complete(model::PipelineReport& report) = 0;
  // Returns the sync that the pipeline has reached with what belongs to no target.
  virtual model::SyncResult common_sync() const { return {sync()}; }
  // Ends the waits of list() and of the targets.
  virtual void interrupt() {}

  Worker& worker_;

 private:
  async::Task<void> keep_listing();
  async::Task<Status> list_and_claim(int64_t sync);
  void start_targets();
  async::Task<void> run_target(std::string source);
  async::Task<void> store_in_background();
  void give_up(const Worker::ForeignTables& owners);
  std::vector<model::IngestTableReport> collect();
  async::Task<void> report();
  void describe_sync(const model::SyncResult& all, model::MirrorReport& mirror) const;

  const std::string_view noun_;
  std::map<std::string, std::unique_ptr<Target>> targets_;  // by source
  std::vector<model::IngestTableReport> refusals_;
  // The sources that other pipelines were found to have since the last listing.
  std::vector<model::IngestTableReport> foreign_;
  Syncs syncs_;
  Status listing_;
  bool has_listed_ = false;
  bool hurries_ = false;
  int64_t begun_ = 0;  // Checkpoints are numbered from 1.
  int64_t stored_ = 0;
  async::Instant last_checkpoint_;
  async::Instant next_checkpoint_;
  std::string checkpoint_error_;  // while it is too large
  bool stores_in_background_ = false;
  async::Turns stores_;
  bool ended_ = false;
  Status failure_;
  async::TaskScope scope_;
};

// The states that a checkpoint has for its sources. A target must have fsynced whatever its state claims.
template <class State>
class StoredStates {
 public:
  using States = std::map<std::string, State>;
  StoredStates(Supervisor& supervisor, States stored) : supervisor_(supervisor), states_(std::move(stored)) {}

  const States& states() const { return states_; }
  void put(const std::string& source, const State& state) {
    const auto [known, is_new] = states_.try_emplace(source, state);
    if (is_new || std::exchange(known->second, state) != state) needed_ = supervisor_.next_ticket();
  }
  void forget(const std::string& source) { states_.erase(source); }
  // Returns when all that was put is stored.
  async::Task<Status> store() {
    co_return supervisor_.has_stored(needed_) ? Status() : co_await supervisor_.store();
  }

 private:
  Supervisor& supervisor_;
  States states_;
  int64_t needed_ = 0;
};

}  // namespace strom::ingest
