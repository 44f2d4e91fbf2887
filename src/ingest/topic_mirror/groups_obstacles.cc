#include "ingest/topic_mirror/groups_obstacles.h"

#include <algorithm>

#include "base/display_text.h"

namespace strom::ingest::topic_mirror {

std::string shown_group(std::string_view id) { return id.empty() ? "''" : excerpt(id, 255); }

std::string remedy_of_group_failure(const Error& failure) {
  if (failure.code == ErrorCode::kAuthorization)
    return "Grant the login DESCRIBE on the source's groups, or narrow --groups with `strom ingest alter`.";
  return "Delete unused groups, or raise strom.group.memory-per-bucket.";
}

GroupObstacles::GroupObstacles(const GroupLedger& ledger) : last_request_(ledger.last_request()) {
  const std::optional<Error>& failure = ledger.listing_failure();
  const std::string reason = failure ? "failed to list the consumer groups: " + failure->message
                                     : "the source's consumer groups are being listed";
  if (failure && failure->code == ErrorCode::kAuthorization) {
    add(listing_, "", false, ledger.listing_tried(), reason);
    add(listing_, "", true, ledger.listed_request(), reason + ". " + remedy_of_group_failure(*failure));
  } else {
    add(listing_, "", false, ledger.listed_request(), reason);
  }
  for (const auto& [id, group] : ledger.groups()) {
    int64_t served = group.served;
    for (const auto& [name, state] : group.topics) {
      if (!ledger.topics().contains(name)) continue;
      if (!group.failure) {
        add_topic(id, name, state);
        continue;
      }
      // The failure is the reason for all that the group still lacks.
      served = std::min(served, state.served);
      for (const auto& [partition, wait] : state.waits) served = std::min(served, wait.served);
    }
    if (served < last_request_) add_group(id, group, served);
  }
}

void GroupObstacles::add_group(const std::string& id, const KnownGroup& group, int64_t served) {
  const std::string reason =
      group.failure ? fmt::format("group {} is not copied: {}", shown_group(id), group.failure->message)
                    : fmt::format("the offsets of group {} are being read", shown_group(id));
  add(by_group_[id], "", false, group.needs_user() ? group.tried : served, reason);
  if (group.needs_user())
    add(by_group_[id], "", true, served, reason + ". " + remedy_of_group_failure(*group.failure));
}

void GroupObstacles::add_topic(const std::string& id, const std::string& name, const GroupInTopic& state) {
  if (state.served < last_request_) {
    add(by_group_[id], name, false, state.served,
        state.held_since
            ? fmt::format("an offset of group {} was reset or deleted, so topic {} is being checked for a "
                          "recreation or truncation",
                          shown_group(id), name)
            : fmt::format("the offsets of group {} in topic {} are being copied", shown_group(id), name));
  }
  for (const auto& [partition, wait] : state.waits) {
    if (wait.served >= last_request_) continue;
    if (wait.hangs) {
      add(by_group_[id], name, true, wait.served,
          fmt::format(
              "an open transaction in the source may still change the offset of group {} in topic {}, "
              "partition {}. Repeat this once it has ended or timed out",
              shown_group(id), name, partition));
    } else if (wait.unstable_since) {
      add(by_group_[id], name, false, wait.served,
          fmt::format("group {} has offsets in an open transaction in the source", shown_group(id)));
    } else {
      add(by_group_[id], name, false, wait.served,
          fmt::format("group {} is at offset {} of topic {}, partition {}, which the mirror has not reached",
                      shown_group(id), wait.offset, name, partition));
    }
  }
}

void GroupObstacles::add(Scope& owner, const std::string& topic, bool lasts, int64_t served,
                         const std::string& reason) {
  for (Scope* scope : {&all_, &owner, &by_topic_[topic]}) {
    Earliest& earliest = lasts ? scope->lasting : scope->passing;
    if (served < earliest.served) earliest = {served, reason};
  }
}

std::optional<GroupObstacle> GroupObstacles::of(int64_t request, std::string_view topic) const {
  std::vector<const Scope*> scopes;
  if (topic.empty()) {
    scopes.push_back(&all_);
  } else {
    for (const std::string_view name : {std::string_view(), topic}) {
      if (const auto found = by_topic_.find(name); found != by_topic_.end()) scopes.push_back(&found->second);
    }
  }
  return first(scopes, request);
}

std::optional<GroupObstacle> GroupObstacles::of_group(int64_t request, const std::string& group) const {
  const auto found = by_group_.find(group);
  return first({&listing_, found == by_group_.end() ? &listing_ : &found->second}, request);
}

std::optional<GroupObstacle> GroupObstacles::first(const std::vector<const Scope*>& scopes, int64_t request) {
  for (const Scope* scope : scopes) {
    if (scope->passing.served < request) return GroupObstacle{scope->passing.reason};
  }
  for (const Scope* scope : scopes) {
    if (scope->lasting.served >= request) continue;
    const std::string& reason = scope->lasting.reason;
    return GroupObstacle{
        reason + (reason.ends_with('.') ? "" : ".") + " The groups that the status shows as copied can move.",
        true};
  }
  return std::nullopt;
}

}  // namespace strom::ingest::topic_mirror
