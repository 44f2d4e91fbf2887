// FetchLog: what librdkafka tells only in its debug log, which is the codec of each response and the errors
// that it retries by itself. The lines are those of the pinned version. Any thread.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kafka/compression.h"

namespace strom::ingest::topic_mirror {

// Takes the name that Kafka's compression.type has for a codec.
std::optional<kafka::Compression> compression_named(std::string_view name);

class FetchLog {
 public:
  // Returns whether the line is routine. The library logs a response before it queues its records.
  bool read(std::string_view line);

  // Grows when a fetch of the partition fails, or a topic gets another ID.
  uint64_t interruptions(std::string_view topic, int32_t partition);
  // Returns the codec of the response that had this record, and forgets those of earlier responses.
  std::optional<kafka::Compression> compression(std::string_view topic, int32_t partition, int64_t offset);
  // Call it before the partition is fetched from an earlier offset.
  void rewind(std::string_view topic, int32_t partition);

 private:
  struct Partition {
    uint64_t failures = 0;
    std::vector<std::pair<int64_t, kafka::Compression>> codecs;  // with the last offset that has each
  };
  Partition& notes_of(std::string_view topic, int32_t partition);
  void read_response(std::string_view line);

  std::mutex mutex_;
  std::map<std::string, std::map<int32_t, Partition>, std::less<>> topics_;
  uint64_t new_topic_ids_ = 0;
};

}  // namespace strom::ingest::topic_mirror
