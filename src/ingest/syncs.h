// Syncs: tells the coordinator which syncs the targets of a pipeline have reached. A sync counts for a target
// only once a checkpoint has stored that progress. A stopped target instead reports the last sync at which it
// was still stopped, which fails that sync, and which no longer counts once it continues. Lives on: the
// worker's loop.
#pragma once

#include "ingest/worker.h"

namespace strom::ingest {

class Syncs {
 public:
  explicit Syncs(Worker& worker) : worker_(worker) {}

  // The last sync after whose request the source was listed. No target reaches a later one.
  int64_t listed() const { return listed_; }
  void set_listed(int64_t sync);

  // Takes the targets, each with the sync that it has reached. If this returns true, the caller stores a
  // checkpoint, and then calls confirm().
  bool needs_checkpoint(const std::vector<model::IngestTableReport>& targets);
  void confirm();
  // Makes these the targets of the worker's report, with the syncs that were confirmed. Returns the sync that
  // the pipeline has reached, which is at most `limit`.
  int64_t publish(std::vector<model::IngestTableReport> targets, int64_t limit = INT64_MAX);

 private:
  struct Progress {
    int64_t all = 0;
    std::map<std::string, model::SyncResult> by_table = {};
  };

  Worker& worker_;
  int64_t listed_ = 0;
  Progress reached_;
  Progress confirmed_;
  async::Instant next_checkpoint_;  // for a sync that only some targets have reached
};

}  // namespace strom::ingest
