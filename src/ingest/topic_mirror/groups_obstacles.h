// GroupObstacles: what holds up the syncs and promotions of a mirror, as of one state of its GroupLedger.
// Pure; any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "ingest/topic_mirror/groups.h"
#include "ingest/topic_mirror/groups_ledger.h"

namespace strom::ingest::topic_mirror {

class GroupObstacles {
 public:
  explicit GroupObstacles(const GroupLedger& ledger);

  // See GroupMirror::obstacle(). One that needs a user is returned only when no other is left, so that the
  // remaining groups are copied by then.
  std::optional<GroupObstacle> of(int64_t request, std::string_view topic) const;
  std::optional<GroupObstacle> of_group(int64_t request, const std::string& group) const;

 private:
  // The obstacle that holds up the earliest request.
  struct Earliest {
    int64_t served = INT64_MAX;
    std::string reason = {};
  };
  struct Scope {
    Earliest passing;
    Earliest lasting;
  };

  void add_group(const std::string& id, const KnownGroup& group, int64_t served);
  void add_topic(const std::string& id, const std::string& name, const GroupInTopic& state);
  void add(Scope& owner, const std::string& topic, bool lasts, int64_t served, const std::string& reason);
  static std::optional<GroupObstacle> first(const std::vector<const Scope*>& scopes, int64_t request);

  int64_t last_request_ = 0;
  Scope all_;
  Scope listing_;
  std::map<std::string, Scope> by_group_;
  std::map<std::string, Scope, std::less<>> by_topic_;  // The empty name has those that concern every topic.
};

// Returns a group's ID for a message.
std::string shown_group(std::string_view id);
// Returns what ends a failure that needs a user, as a sentence.
std::string remedy_of_group_failure(const Error& failure);

}  // namespace strom::ingest::topic_mirror
