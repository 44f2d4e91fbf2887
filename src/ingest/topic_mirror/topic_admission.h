// Decides which of a source's topics a mirror copies, for its check and for topics that appear later. Lives
// on: the worker's loop.
#pragma once

#include <map>

#include "ingest/topic/topic_filter.h"
#include "ingest/worker.h"
#include "model/mirror_report.h"

namespace strom::ingest::topic_mirror {

model::TablePath topic_target(const Worker& worker, std::string_view topic);

// A topic whose name starts with `__` needs a pattern that does too. Those of Kafka itself are never
// mirrored.
bool mirrors_topic(const model::Pipeline& pipeline, const topic::TopicFilter& filter,
                   const std::string& name);
// Explains a topic that the patterns match, and that belongs to Kafka or to a service around it.
std::optional<model::MirrorFinding> internal_topic_finding(const std::string& name, bool mirrored);

struct Admission {
  std::string_view action = model::mirror_action::kCreate;
  std::optional<model::MirrorFinding> finding = std::nullopt;  // why it is skipped or refused
};

struct CandidateTopic {
  std::string name;
  size_t partitions = 0;
  bool is_mirror = false;  // as in SourceSettings
};

// Compares a topic with what this cluster has under its name.
async::Task<Result<Admission>> admit_topic(Worker& worker, CandidateTopic source);
// The same for a topic that the pipeline does not have. `owners` has those that it has, by target, and gets
// this one if it is admitted.
async::Task<Result<Admission>> admit_new_topic(Worker& worker, CandidateTopic source,
                                               std::map<std::string, std::string>& owners);

}  // namespace strom::ingest::topic_mirror
