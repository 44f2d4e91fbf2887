// ReadBudget: the memory for fetched records that all topics of a pipeline share. Inbox: one topic's records.
//
// Topics that keep up fetch together. When their inboxes exceed a limit, the fullest one drops its records
// and waits for a turn. Only a few topics have a turn at once, in the order of their arrival. A topic whose
// table makes it wait loses its turn, so it cannot hold up the others. Pure; one thread.
#pragma once

#include <deque>
#include <functional>

#include "ingest/topic/topic_source.h"

namespace strom::ingest::topic {

// What a record costs besides its key and value, in librdkafka and as a row.
inline constexpr size_t kRecordOverhead = 256;
// A poll pauses so long even if it has records, which lets the loop do its I/O.
inline constexpr std::chrono::microseconds kBusyPause{100};

class Inbox;

class ReadBudget {
 public:
  explicit ReadBudget(size_t bytes);

  // How much a source may fetch ahead for one turn, or for all topics without one.
  size_t prefetch_bytes() const { return prefetch_bytes_; }
  // How much a topic takes at once, and keeps while it waits.
  size_t share_bytes() const;
  // Stops the fullest topics without a turn, until the others are within their limit.
  void enforce();

 private:
  friend class Inbox;

  size_t bytes_;
  size_t prefetch_bytes_;
  size_t max_turns_;
  size_t shared_bytes_ = 0;  // in the inboxes that fetch without a turn
  std::vector<Inbox*> inboxes_;
  std::vector<Inbox*> waiting_;
  std::vector<Inbox*> turns_;
};

// Each poll of a reader calls begin_poll(), adds what has arrived, and ends with take().
class Inbox {
 public:
  // `stop` ends the fetching, after which nothing may be added. Calls for other inboxes can invoke it too,
  // except during a poll in which this one is empty.
  Inbox(ReadBudget& budget, std::function<void()> stop);
  Inbox(const Inbox&) = delete;
  Inbox& operator=(const Inbox&) = delete;
  ~Inbox();

  void open(const std::vector<PartitionState>& partitions);
  void close();

  // Returns true if the reader must start to fetch, at next_offsets().
  bool begin_poll(async::Instant now);
  const std::vector<int64_t>& next_offsets() const { return next_; }
  bool has_turn() const { return state_ == State::kTurn; }
  bool empty() const { return entries_.empty(); }
  bool full() const { return bytes_ >= budget_.share_bytes(); }

  void add(Message message);
  // Says that all records of the partition before this offset were added.
  void reach(int32_t partition, int64_t offset);
  // Returns about one share.
  Fetched take(async::Instant now);

  // Stops fetching, keeps one share, and then waits for a turn.
  void await_turn();
  // Whether another topic waits, and this one has had enough.
  bool turn_is_over(async::Instant now, bool caught_up) const;
  // Stops fetching. The turn passes on once the inbox is empty.
  void end_turn(bool caught_up);

 private:
  friend class ReadBudget;
  enum class State : uint8_t { kStopped, kWaiting, kShared, kTurn, kEndingTurn };
  struct Entry {
    Message message;
    bool is_record = true;
    size_t bytes() const { return kRecordOverhead + message.bytes(); }
  };

  void enter(State state);
  void push(Entry entry);
  bool is_next(async::Instant now);

  ReadBudget& budget_;
  std::function<void()> stop_;
  State state_ = State::kStopped;
  std::deque<Entry> entries_;
  size_t bytes_ = 0;
  std::vector<int64_t> next_;  // after what was taken
  bool has_backlog_ = false;
  bool dropped_all_ = false;                  // Nothing was taken since await_turn() emptied the inbox.
  std::optional<async::Instant> busy_since_;  // absent during a poll
  async::Instant turn_start_{};
  size_t turn_bytes_ = 0;
};

}  // namespace strom::ingest::topic
