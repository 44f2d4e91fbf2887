// The offsets of consumer groups that a mirror copies from its source. It needs ALL on the cluster.
// Lives on: the connection's loop. Format: docs/formats/consumer-groups.md. Fluss has no counterpart.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "async/deadline.h"
#include "async/task.h"
#include "base/result.h"
#include "model/ids.h"

namespace strom::client {

class Connection;

inline constexpr size_t kMaxCopiedMetadataBytes = 4096;

struct CopiedOffset {
  int64_t offset = 0;
  std::string metadata = {};
  friend bool operator==(const CopiedOffset&, const CopiedOffset&) = default;
};
using CopiedOffsets = std::map<int32_t, CopiedOffset>;  // by partition

// All offsets that a group has in one topic.
struct TopicCopy {
  model::TableId table;
  std::string topic;
  CopiedOffsets offsets = {};
  bool may_rewind = false;
  bool may_delete = false;
};

struct GroupCopy {
  std::string group;
  std::vector<TopicCopy> topics = {};
};

struct TopicCopyResult {
  // The numbers are those of the response.
  enum class Outcome : uint8_t {
    kCopied,
    kRewindHeld,    // An offset stays ahead of the given one. The others were copied.
    kDeletionHeld,  // An offset stays that was not given. The others were copied.
    kMoved,
    kStale,  // A copy with a later stamp is stored.
    kNoRoom,
  };
  Outcome outcome = Outcome::kCopied;
  int64_t stamp = 0;                         // of the stored copy
  std::map<int32_t, int64_t> moved_at = {};  // the copied offsets with which the group moved, if it had any
};
using GroupCopyResult = Result<std::map<model::TableId, TopicCopyResult>>;

// Returns a result for each of at most 1,000 groups, in their order, with an entry for each of its topics.
// After an error, a copy may or may not take effect. `stamp` grows with the time of the reading.
async::Task<std::vector<GroupCopyResult>> copy_offsets(Connection& connection, std::vector<GroupCopy> groups,
                                                       int64_t stamp, async::Deadline deadline);

}  // namespace strom::client
