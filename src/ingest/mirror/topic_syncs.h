// TopicSyncs: finds the syncs that each topic of a mirror has reached, and each consumer group that a sync
// names. A topic needs its records, then the offsets that groups have in it, and the schemas. Lives on: the
// worker's loop.
#pragma once

#include <set>

#include "ingest/mirror/topic_pump.h"

namespace strom::ingest::mirror {

class TopicSyncs {
 public:
  TopicSyncs(CopyContext& context, const TopicCopies& copies) : context_(context), copies_(copies) {}

  // Call it several times per second. `refused` are the selected topics that have no copy.
  void tick(const std::set<std::string>& refused);
  // Sets the members about syncs, except that `sync_waits_for` stays empty while records are missing.
  void describe(model::MirrorReport& report) const;

 private:
  // The topics whose records arrive at about the same time share one reading of the groups.
  struct Wave {
    int64_t sync = 0;
    int64_t schemas_ticket = 0;
    int64_t groups_request = 0;
  };

  void start_wave();
  std::optional<model::SyncResult> outcome(const Wave& wave, std::optional<GroupObstacle> obstacle);
  void pass_group(const std::string& group, const std::set<std::string>& refused);

  CopyContext& context_;
  const TopicCopies& copies_;
  Wave last_;
  int64_t begun_ = 0;  // the last sync that this has noticed
  int64_t schemas_ticket_ = 0;
  async::Instant next_wave_;
  std::map<std::string, Wave> waves_;  // by topic, the last that it has joined
  std::map<std::string, model::SyncResult> groups_;
  std::string waits_for_;
};

}  // namespace strom::ingest::mirror
