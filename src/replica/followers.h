// Followers: what the leader of a bucket knows of those who copy its log, and what follows from it: how far
// the watermark may move, and who should be in sync.
//     leader      [0 ..............W.........S......E      W watermark, S the end when its epoch began, E now
//     follower 1  [0 ..........................p           counts: the same log as the leader's up to p
//     follower 2  [0 ............p                         before S nobody knows yet whether it is the same
// One object for each time that a server leads, in one leader epoch. Pure: it is told what happens, and when.
// Any thread. The rules: docs/decisions/0010-replication.md. Upstream counterparts: replica/FollowerReplica,
// IsrState, and the in-sync parts of Replica.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "async/event_loop.h"
#include "base/result.h"
#include "model/isr_change.h"

namespace strom::replica {

class Subscription;

struct InSyncRules {
  size_t min_in_sync = 1;                              // log.replica.min-in-sync-replicas-number
  async::Duration max_lag = std::chrono::seconds(30);  // log.replica.max-lag-time
  // Followers ask all the time. One that was silent for so long may have another leader by now.
  async::Duration silence = std::chrono::seconds(2);
};

class Followers {
 public:
  using Member = model::IsrChange::Member;

  struct Term {
    Member leader;
    model::LeaderEpoch epoch;
    model::Offset start;  // the log's end when it began
    async::Instant began;
  };
  // A follower's fetch: "in this epoch, up to this position, my log is the same as yours".
  struct Claim {
    model::ServerId server;
    model::Incarnation incarnation;
    model::LeaderEpoch epoch;
    model::Offset position;
    // Of a fetch session. At the log's end, its later requests repeat the claim, until note_append().
    std::shared_ptr<const Subscription> subscription = nullptr;
  };

  Followers(Term term, InSyncRules rules) : term_(term), rules_(rules) {}

  void set_min_in_sync(size_t count) { rules_.min_in_sync = count; }

  // `end`: the leader's log ends here now. A claim of another time counts for nothing, and its fetch must not
  // be answered: kFencedLeaderEpoch when it is old, kNotLeaderOrFollower when this server has not heard of
  // its epoch yet.
  Status hear(const Claim& claim, model::Offset end, async::Instant now);
  // The leader's log has grown: no session is at its end any more, until it is heard again.
  void note_append();
  // A follower is answered, and hears of the watermark. False: it knew that already.
  bool tell(model::ServerId server, model::Offset watermark);
  // The bucket has these replicas now: what others claimed is forgotten.
  void keep_only(const std::vector<model::ServerId>& replicas);

  // Up to where all that may be in sync have the log, `end` at most. Nothing: the watermark stands still.
  std::optional<model::Offset> common_end(const model::LeaderAndIsr& state, model::Offset end) const;

  // Whether all that are in sync follow this leader, as far as it can know. Else one of them may lead
  // already, in a later epoch.
  bool is_followed(const model::LeaderAndIsr& state, async::Instant now) const;

  // Whether the follower has the log up to `offset`, and has fetched recently.
  bool is_active_at(model::ServerId server, model::Offset offset, async::Instant now) const;

  // The in-sync set that the coordinator should be asked for: without those that were not caught up for too
  // long, and with those that are. Nothing when `state` is as it should be.
  std::optional<std::vector<Member>> change(const std::vector<model::ServerId>& replicas,
                                            const model::LeaderAndIsr& state, model::Offset watermark,
                                            async::Instant now) const;
  // From ask() to settle() the coordinator may have made that change, or not: all members of both sets count.
  void ask(const std::vector<Member>& isr);
  void settle() { asked_.clear(); }

 private:
  struct Times {
    // It last had all that there was at this time. Whoever is new to the leader has time until it must.
    async::Instant caught_up;
    async::Instant fetched;
    async::Instant steady_since;  // from then on it was never silent for too long
  };
  struct Follower {
    // Returns `heard`, advanced by the requests that its sessions have made since.
    Times times() const;

    model::Incarnation incarnation = model::kNoIncarnation;
    std::optional<model::Offset> position;  // nothing: it did not reach the start of the epoch
    Times heard;
    model::Offset end_then{INT64_MAX};  // of the leader's log, at its last fetch
    model::Offset told{-1};             // the last watermark that it heard of
    // Those that stand at the log's end. One may belong to a connection that the follower has given up.
    std::vector<std::shared_ptr<const Subscription>> sessions = {};
  };

  const Follower* find(model::ServerId server) const;
  bool is_late(model::ServerId server, async::Instant now) const;
  bool may_join(model::ServerId server, model::Offset watermark, async::Instant now) const;

  const Term term_;
  InSyncRules rules_;
  std::map<model::ServerId, Follower> followers_;
  std::vector<model::ServerId> asked_;
};

}  // namespace strom::replica
