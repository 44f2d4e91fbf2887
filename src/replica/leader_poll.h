// LeaderPoll: the long poll of one shard's followers to one leader, in a fetch session. A bucket is visited
// only when the leader has returned it, its role has changed, or its pause has ended. A bucket that pauses,
// fails or is held leaves the session, and so in time the ISR.
// Lives on: the Fetcher's shard. Rules: docs/decisions/0093-fetch-sessions.md.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <vector>

#include "replica/fetcher.h"
#include "rpc/fetch_requester.h"

namespace strom::replica {

class LeaderPoll : public std::enable_shared_from_this<LeaderPoll> {
 public:
  // `fetcher` owns it.
  LeaderPoll(Fetcher& fetcher, model::ServerId leader);

  // Returns when the fetcher stops.
  async::Task<void> run();
  void add(const std::shared_ptr<Replica>& replica);
  // Starts the poll again at once if replicas were added since it began.
  void ask_now();
  void interrupt();

  // By a replica that is not held.
  bool is_followed() const { return copies_.size() > held_.size(); }
  // Of the first poll since the last response.
  std::optional<async::Instant> response_due() const { return response_due_; }

 private:
  struct Copy {
    std::weak_ptr<Replica> replica;  // it may be closed, or follow another by now
    async::Backoff backoff;
    async::Instant not_before = {};
    bool is_new = true;  // the leader must answer for it, even if it asks for the same as before
  };
  // What the leader takes a bucket to ask for. It changes only between two polls.
  struct Asked {
    std::weak_ptr<Replica> replica;
    NextCopy copy;
  };

  async::Backoff new_backoff() const;
  void note_change(const model::TableBucket& bucket);
  async::Instant review_changes();
  void review(const model::TableBucket& bucket);
  void leave_session(const model::TableBucket& bucket);
  async::Task<void> poll(async::Instant next_review);
  async::Task<void> take(rpc::FetchLogResponse response, std::set<model::TableBucket> named);
  void note_outcome(const std::shared_ptr<Replica>& replica, const Status& outcome);
  void pause(const model::TableBucket& bucket, const Error& reason);
  void pause(const Error& reason);

  Fetcher& fetcher_;
  async::EventLoop& loop_;
  const model::ServerId leader_;
  std::map<model::TableBucket, Copy> copies_;
  std::set<model::TableBucket> changed_;  // to be reviewed before the next poll
  std::set<model::TableBucket> held_;
  std::set<std::pair<async::Instant, model::TableBucket>> paused_;  // with the time of their next review
  async::Instant check_holds_at_ = {};
  rpc::FetchRequester session_;
  std::map<model::TableBucket, Asked> asked_;  // the buckets of the session
  std::shared_ptr<async::Instant> confirmed_;  // see Replica::confirm_with(); one for each session
  async::Backoff backoff_;
  async::Instant not_before_ = {};
  std::optional<async::StopSource> poll_;  // of the one that is open
  bool has_new_ = false;                   // copies that the open poll does not ask for
  std::optional<async::Instant> response_due_;
  async::WaitList woken_;
};

}  // namespace strom::replica
