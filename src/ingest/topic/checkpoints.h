// Checkpoints: gathers the durable states of a pipeline's topics into its checkpoint. Lives on: the worker's
// loop.
#pragma once

#include "ingest/topic/state.h"
#include "ingest/topic/topic_filter.h"
#include "ingest/worker.h"

namespace strom::ingest::topic {

inline constexpr size_t kMaxTopics = model::kMaxPipelineTables / 2;

// Adds a state with two table names for each topic that has none. Fails with kInvalidConfig if it leaves some
// out because of kMaxTopics.
Status name_tables(const std::vector<std::string>& topics, TopicStates& states);

class Checkpoints {
 public:
  // The states of topics that `filter` no longer selects are kept, but do not hold back retention.
  Checkpoints(Worker& worker, const TopicFilter& filter, TopicStates stored)
      : worker_(worker), filter_(filter), states_(std::move(stored)), turns_(worker.loop()) {}

  const TopicStates& states() const { return states_; }
  // Whether the last checkpoint had no room for any sample.
  bool lacks_samples() const { return lacks_samples_; }
  // The tables must have fsynced all that `state` claims.
  void put(const std::string& topic, const TopicState& state) { states_.at(topic) = state; }
  // Stores what was put, unless nothing has changed.
  async::Task<Status> store();
  // Makes the pipeline the owner of these topics' tables. Returns a stopped table for each topic whose tables
  // belong to another pipeline.
  async::Task<Result<std::vector<model::IngestTableReport>>> claim(std::vector<std::string> topics);

 private:
  async::Task<Result<Worker::ForeignTables>> send(TopicStates states);

  Worker& worker_;
  const TopicFilter& filter_;
  TopicStates states_;
  bool lacks_samples_ = false;
  async::Turns turns_;
};

}  // namespace strom::ingest::topic
