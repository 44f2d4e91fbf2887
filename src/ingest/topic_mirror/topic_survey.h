// TopicSurvey: what a mirror asks its source about one topic, and the response. Values only; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace strom::ingest::topic_mirror {

struct SourceSetting {
  std::string name;
  std::string value;        // the effective one
  bool overridden = false;  // by the topic
  friend bool operator==(const SourceSetting&, const SourceSetting&) = default;
};

struct SourceSettings {
  std::vector<SourceSetting> entries = {};
  std::string refusal = {};  // why the source does not describe them
  bool is_mirror = false;    // The source is a Strom that mirrors this topic, and has not promoted it.
  friend bool operator==(const SourceSettings&, const SourceSettings&) = default;
};

// A search for the first offset with a timestamp or a later one.
struct TimeSearch {
  int64_t time_ms = -1;                          // negative if nothing is asked
  std::optional<int64_t> offset = std::nullopt;  // -1 if there is no such record
};

struct PartitionSurvey {
  int64_t mirrored = 0;  // The mirror had read the offsets before this one when it asked.
  TimeSearch old_mark = {};
  TimeSearch new_mark = {};

  bool known = false;  // The source has returned the next three offsets.
  int64_t start = 0;
  int64_t end = 0;     // the high watermark
  int64_t stable = 0;  // the last stable offset, which is read after `end` and may exceed it
  // The lowest offset that a Streams application has committed, or -1 if there is none.
  std::optional<int64_t> consumed = std::nullopt;
};

struct TopicSurvey {
  std::string name;
  bool wants_settings = false;
  bool wants_consumed = false;
  // The response has as many as the topic. It has none if the topic was not described.
  std::vector<PartitionSurvey> partitions = {};

  std::string error = {};     // why the response is incomplete
  bool missing = false;       // The source does not know the topic.
  std::string topic_id = {};  // empty if the source has no topic IDs
  std::string cluster_id = {};
  bool is_strom = false;
  bool readable = true;  // as far as the source tells the login's permissions
  size_t replicas = 0;
  std::optional<SourceSettings> settings = std::nullopt;
};

}  // namespace strom::ingest::topic_mirror
