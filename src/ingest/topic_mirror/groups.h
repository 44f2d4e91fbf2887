// GroupMirror: copies the committed offsets of the consumer groups that --groups selects, in the topics that
// a mirror copies. It has a thread and connections of its own, and keeps nothing in the checkpoint: the rows
// of a group say which offsets are copies. Lives on: the worker's loop.
// Rationale: docs/decisions/0111-mirrored-groups-and-schemas.md.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "async/task.h"
#include "base/result.h"
#include "ingest/topic_mirror/groups_topic.h"
#include "model/pipeline.h"

namespace strom::ingest {
class Worker;
}  // namespace strom::ingest

namespace strom::ingest::topic_mirror {

// Why the offsets that a sync or a promotion waits for have not all been copied.
struct GroupObstacle {
  std::string reason;       // names a group, with the remedy if there is one
  bool needs_user = false;  // Waiting will not remove it.
};

class GroupMirror {
 public:
  // Connects to nothing. Without --groups, the result copies nothing and has no obstacles. Fails with
  // kInvalidConfig. The worker must outlive the result.
  static Result<std::unique_ptr<GroupMirror>> open(Worker& worker);
  virtual ~GroupMirror() = default;

  // Copies offsets every five seconds and for each request(), and retries all errors. Returns after stop(),
  // or when the worker is stopping. It must have returned before this object is destroyed.
  virtual async::Task<void> run() = 0;
  virtual void stop() = 0;

  // Adds or updates a topic whose target exists, promoted or not. Call it whenever the ends have moved, and
  // before asking for obstacles. A topic that is only retrying stays.
  virtual void set_topic(const std::string& name, GroupTopic topic) = 0;
  // For a topic that is stopped, being recreated or no longer selected. Its copied offsets stay as they are.
  virtual void remove_topic(const std::string& name) = 0;

  // Has all groups read again from now on, and returns the number of that request. Call it once for each
  // sync and each promotion, after set_topic() of the topics concerned. Requests may overlap.
  virtual int64_t request() = 0;
  // Returns nothing once each group that has not moved has durable offsets here that the source had after
  // the request, none of them clamped. With a `topic`, only the offsets in that topic count. The topics must
  // keep copying meanwhile, since a group may have read past the end at which the sync began.
  virtual std::optional<GroupObstacle> obstacle(int64_t request, std::string_view topic = {}) const = 0;

  // The same for one group, in all topics. A group that the source lacks is an obstacle that needs a user.
  virtual std::optional<GroupObstacle> obstacle_of_group(int64_t /*request*/,
                                                         const std::string& /*group*/) const {
    return std::nullopt;
  }
  // Returns the topics in which the last reading found offsets of the group, also those that are not
  // mirrored.
  virtual std::vector<std::string> topics_of(const std::string& /*group*/) const { return {}; }

  // Sets the report's groups, and appends to its warnings. It only copies what the last round found.
  virtual void report(model::PipelineReport& report) const = 0;
};

// For `create`, `alter` and --dry-run: adds the groups, and what would not carry over, to `result`. Without
// --groups it adds the notice that no offsets are copied. `topics` are the selected ones. It fails only for
// an invalid pattern.
async::Task<Status> check_groups(Worker& worker, std::vector<std::string> topics,
                                 model::IngestJobResult& result);

}  // namespace strom::ingest::topic_mirror
