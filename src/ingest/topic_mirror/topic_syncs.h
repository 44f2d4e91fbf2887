// TopicSyncs: finds the syncs that each topic of a mirror has reached, and each consumer group that a sync
// names. A topic needs its records, then the offsets that groups have in it, and the schemas. Each of these
// steps ends for one sync before it begins for the next, so frequent syncs starve nothing. Lives on: the
// worker's loop.
#pragma once

#include "ingest/topic_mirror/topic_pump.h"

namespace strom::ingest::topic_mirror {

class TopicSyncs {
 public:
  using TopicTest = std::function<bool(const std::string& topic)>;
  // `is_left_out` says whether the pipeline selects a topic that cannot have a copy.
  TopicSyncs(CopyContext& context, const TopicCopies& copies, TopicTest is_selected, TopicTest is_left_out)
      : context_(context),
        copies_(copies),
        is_selected_(std::move(is_selected)),
        is_left_out_(std::move(is_left_out)) {}

  // Has the next survey find the ends that topics need for this sync.
  void seek_records(int64_t sync);
  // Call it several times per second.
  void tick();
  // Returns the sync that the schemas and groups have reached, which only limits a mirror without topics.
  const model::SyncResult& common() const { return common_.result; }
  // Sets the members about syncs, except that `sync_waits_for` stays empty while records are missing.
  void describe(model::MirrorReport& report) const;

 private:
  // One reading of the groups and schemas. All that become ready at about the same time share it.
  struct Wave {
    int64_t schemas_ticket = 0;
    int64_t groups_request = 0;
  };
  struct Waiter {
    int64_t goal = 0;  // the sync that it works on
    std::optional<Wave> wave = {};
    model::SyncResult result = {};
    bool is_open() const { return goal > result.number; }
  };
  struct Topic {
    int64_t sought = 0;   // the sync whose records it copies
    int64_t records = 0;  // the last sync whose records it has
    Waiter waiter = {};
  };

  bool is_ready(const std::string& group, Waiter& waiter);
  void start_wave(const std::vector<Waiter*>& ready, bool is_last);
  void finish(Waiter& waiter, std::optional<GroupObstacle> obstacle);
  std::optional<GroupObstacle> obstacle_of(const std::string& group, const Wave& wave) const;

  CopyContext& context_;
  const TopicCopies& copies_;
  const TopicTest is_selected_;
  const TopicTest is_left_out_;
  int64_t begun_ = 0;  // the last sync that this has noticed
  int64_t schemas_ticket_ = 0;
  async::Instant next_wave_;
  std::map<std::string, Topic> topics_;
  std::map<std::string, Waiter> groups_;
  int64_t orders_version_ = -1;  // of `groups_`
  Waiter common_;
  std::string waits_for_;
};

}  // namespace strom::ingest::topic_mirror
