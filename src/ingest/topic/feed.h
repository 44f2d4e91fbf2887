// Feed: the task that moves one topic into its table. After an error that may pass it starts again from the
// topic's checkpoint, and after any other it stops. Lives on: the worker's loop.
#pragma once

#include <deque>

#include "ingest/topic/key_changes.h"
#include "ingest/topic/sink.h"
#include "registry/schema_source.h"

namespace strom::ingest::topic {

// How often topics, partitions and log ends are read, besides for checkpoints and syncs.
inline constexpr std::chrono::seconds kRefreshInterval{5};

// What the feeds of a pipeline share.
struct FeedContext {
  Supervisor& supervisor;
  BlockingCalls& calls;
  TopicSource& source;
  registry::SchemaSource& schemas;
  Checkpoints& checkpoints;
  MapperOptions mapping;
  bool keeps_dead_letters = false;
  OldRows old_rows{memory_budget(supervisor.worker()) / 4};
};

class Feed final : public Target {
 public:
  Feed(FeedContext& context, const std::string& topic);

  async::Task<bool> run() override;
  TargetStatus status() const override;

 private:
  // The ends of the partitions at some time.
  struct Goal {
    std::vector<PartitionStatus> partitions;
    int64_t time_ms = 0;
    int64_t sync = 0;
  };

  async::Task<Status> follow();
  async::Task<Status> refresh();
  async::Task<Status> verify(const TopicStatus& status, bool syncs);
  async::Task<Status> restart_reader();
  async::Task<Status> checkpoint();
  int64_t pass_goals();
  async::Task<Status> take(Fetched fetched);
  void add(const Message& message, Change change);
  bool add_if_ready(const Message& message);
  async::Task<Status> add_all(std::vector<Message> messages);
  async::Task<Status> add_first(std::span<const Message> messages);
  async::Task<Status> load_schema(PartDecoder& decoder, int32_t id);
  void stop(const Error& error);

  // In feed_debezium.cc.
  bool skips_keyless(const Message& message);
  async::Task<Result<Change>> map_key_change(const Message& message);
  async::Task<Status> keep_old_row(const Message& message, const DebeziumEvent& deletion);
  bool has_read_past(const Message& message) const;

  FeedContext& context_;
  Worker& worker_;
  model::IngestTableReport report_;  // Its sync is the last that was reached and put into the checkpoint.
  int64_t arrived_ms_;               // The table has every record that the topic had at this time.
  int64_t lag_records_ = 0;
  Mapper mapper_;
  std::unique_ptr<TopicReader> reader_;
  std::unique_ptr<Sink> sink_;
  std::deque<Goal> goals_;  // not yet reached, oldest first
  HeldRecords held_;
  bool stops_waiting_ = false;  // The first of them is added even without its deletion.
  int64_t refreshed_sync_ = 0;
  async::Instant next_refresh_{};
  async::Instant next_checkpoint_{};
  async::Instant next_idle_check_{};
  bool reloaded_ = false;  // The columns and schemas were read after the records in hand.
};

}  // namespace strom::ingest::topic
