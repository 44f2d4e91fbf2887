// TopicPump: the two tasks that serve all topics of a mirror. One hands fetched records to their topics, and
// one starts the work that their targets need. Lives on: the worker's loop.
#pragma once

#include "ingest/topic_mirror/topic_copy.h"

namespace strom::ingest::topic_mirror {

using TopicCopies = std::map<std::string, TopicCopy*, std::less<>>;

class TopicPump {
 public:
  // The context, the map and its copies must outlive the tasks of `scope`.
  TopicPump(CopyContext& context, const TopicCopies& copies, async::TaskScope& scope)
      : context_(context), worker_(context.supervisor.worker()), copies_(copies), scope_(scope) {}

  // Returns when the supervisor stops.
  async::Task<void> pump();
  // Call it several times per second.
  void tick();
  // Whether records of a fetcher are in use, so that it must not be closed.
  bool draining() const { return draining_; }

 private:
  bool stopping() const { return context_.supervisor.stopping() || !context_.schemas.failure().ok(); }
  async::Task<void> work_on(TopicCopy* copy);
  async::Task<bool> drain(SourceFetcher* fetcher);
  void take_turns();

  CopyContext& context_;
  Worker& worker_;
  const TopicCopies& copies_;
  async::TaskScope& scope_;
  size_t opening_ = 0;
  bool draining_ = false;
  TopicCopy* last_written_ = nullptr;
  async::Instant turn_end_{};
  async::Instant backlog_served_{};
};

}  // namespace strom::ingest::topic_mirror
