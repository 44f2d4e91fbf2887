// GroupSource: reads the consumer groups of a Kafka cluster, and changes nothing there. It connects on first
// use. Its calls and its destructor block, each request for up to 10 s. One thread at a time.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/group_copies.h"
#include "ingest/topic/kafka_properties.h"

namespace strom::ingest::topic {
class KafkaClient;
}  // namespace strom::ingest::topic

namespace strom::ingest::topic_mirror {

namespace group_type {
inline constexpr std::string_view kClassic = "classic";
inline constexpr std::string_view kConsumer = "consumer";    // KIP-848
inline constexpr std::string_view kOffsetsOnly = "offsets";  // Its clients assign partitions themselves.
// librdkafka cannot tell these two apart, but only the former has committed offsets.
inline constexpr std::string_view kStreamsOrShare = "streams-or-share";
}  // namespace group_type

struct ListedGroup {
  std::string id;
  std::string type = {};     // one of group_type, or a protocol type such as "connect"
  bool has_members = false;  // false if it is unknown
};

struct GroupListing {
  std::vector<ListedGroup> groups = {};  // sorted by ID; only those that the login may describe
  std::optional<Error> failure = {};     // Some groups may be missing.
};

struct GroupReading {
  std::map<std::string, client::CopiedOffsets> topics = {};  // the last committed offsets
  // The topics and partitions whose offsets an open transaction may still replace.
  std::set<std::pair<std::string, int32_t>> unstable = {};
};

class GroupSource {
 public:
  // As many groups as one read() should take.
  static constexpr size_t kGroupsAtOnce = 100;

  explicit GroupSource(topic::KafkaProperties properties);
  ~GroupSource();

  // Finding the groups that are not consumer groups costs a description of all. So unless `thorough` is set,
  // those are the ones of the last such call.
  GroupListing list(bool thorough);
  // Returns a result for each group, in their order. One that does not exist has no offsets. kAuthorization
  // if the login may not describe it.
  std::vector<Result<GroupReading>> read(const std::vector<std::string>& groups);
  // Returns the high watermarks of a topic's first partitions.
  Result<std::vector<int64_t>> high_watermarks(const std::string& topic, size_t partitions);

 private:
  Status connect();
  Result<std::vector<ListedGroup>> list_all_types();
  Status list_consumers(std::vector<ListedGroup>& groups);
  std::vector<Result<GroupReading>> fetch(const std::vector<std::string>& groups, bool stable);

  topic::KafkaProperties properties_;
  std::unique_ptr<topic::KafkaClient> client_;
  std::unique_ptr<topic::KafkaClient> offsets_client_;
  std::vector<ListedGroup> other_groups_;
};

// Returns, by partition, the lowest committed offset in an internal topic of Kafka Streams. It reads the
// groups whose ID, followed by a hyphen, begins the topic's name, with connections of its own.
Result<std::map<int32_t, int64_t>> lowest_committed(const topic::KafkaProperties& properties,
                                                    const std::string& topic);

}  // namespace strom::ingest::topic_mirror
