#include "kafka/group/group_set.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "kafka/group/consumer_protocol.h"

namespace strom::kafka {

namespace {

// A group without offsets stays this long after its last member, so that tools can still show it.
constexpr Millis kEmptyGroupRetention = std::chrono::minutes(10);

}  // namespace

size_t GroupSet::entry_bytes(std::string_view id) { return 1024 + id.size(); }

// Each row of an offset repeats the group's ID while it is written.
size_t GroupSet::offset_bytes(std::string_view id, const CommittedOffset& value) {
  return 128 + id.size() + value.metadata.size();
}

void GroupSet::restore(GroupRow row, GroupTime now) {
  const bool has_pending = row.transaction && !row.transaction->offsets.empty();
  if (row.transaction) pending_.restore(row.group, row.producer.value(), *std::move(row.transaction), now);
  if (!row.membership && !row.offset && !row.consumers && !row.mark && !has_pending) return;
  auto entry = entries_.find(row.group);
  if (entry == entries_.end()) entry = create(row.group, {}, now);
  if (row.offset) put_offset(entry, row.bucket.value(), *std::move(row.offset));
  if (row.mark) {
    bytes_ += mark_bytes(row.group, *row.mark);
    entry->second.marks.emplace(row.marked.value(), *std::move(row.mark));
  }
  if (row.consumers)
    set_consumers(entry, std::make_unique<ConsumerGroup>(limits_, lookup_, *std::move(row.consumers), now));
  if (row.membership) {
    bytes_ -= entry->second.member_bytes();
    Entry restored{Group(limits_, *std::move(row.membership), now), std::move(entry->second.offsets),
                   entry->second.last_commit, std::move(entry->second.consumers),
                   std::move(entry->second.marks)};
    entry = entries_.emplace_hint(entries_.erase(entry), row.group, std::move(restored));
    account(entry, 0);
  }
  // A change of the protocol was stored in part, so no member has been told of it.
  if (entry->second.consumers && entry->second.group.size() > 0) set_consumers(entry, nullptr);
}

void GroupSet::set_consumers(Entries::iterator entry, std::unique_ptr<ConsumerGroup> consumers) {
  const size_t before = entry->second.member_bytes();
  if (entry->second.consumers) changed_[entry->first].consumers = true;
  entry->second.consumers = std::move(consumers);
  account(entry, before);
}

GroupSet::Entries::iterator GroupSet::create(const std::string& id, Membership membership, GroupTime now) {
  STROM_CHECK(is_valid_group_id(id), "invalid group ID of {} bytes", id.size());
  const auto entry = entries_.emplace(id, Entry{Group(limits_, std::move(membership), now)}).first;
  bytes_ += entry_bytes(id) + entry->second.member_bytes();
  next_deadline_ = std::min(next_deadline_, entry->second.group.next_deadline());
  return entry;
}

void GroupSet::forget(Entries::iterator entry) {
  const std::string& id = entry->first;
  bytes_ -= entry_bytes(id) + entry->second.member_bytes();
  for (const auto& [bucket, value] : entry->second.offsets) bytes_ -= offset_bytes(id, value);
  for (const auto& [table, mark] : entry->second.marks) bytes_ -= mark_bytes(id, mark);
  entries_.erase(entry);
}

void GroupSet::erase(Entries::iterator entry) {
  STROM_CHECK(entry->second.size() == 0, "group {} is deleted while it has members", entry->first);
  ChangedRows& changed = changed_[entry->first];
  changed.membership = true;
  changed.consumers = changed.consumers || entry->second.consumers != nullptr;
  pending_.remove(entry->first, std::nullopt);
  for (const auto& [bucket, value] : entry->second.offsets) changed.offsets.insert(bucket);
  for (const auto& [table, mark] : entry->second.marks) changed.marks.insert(table);
  const size_t before = bytes_;
  forget(entry);
  deleted_bytes_ += before - bytes_;
}

size_t GroupSet::room() const {
  return limits_.max_bytes - std::min(limits_.max_bytes, bytes() + deleted_bytes_);
}

size_t GroupSet::membership_room(const Entry& entry) const {
  return std::min(room(), kMaxMembershipBytes - std::min(kMaxMembershipBytes, entry.member_bytes()));
}

void GroupSet::account(Entries::iterator entry, size_t before) {
  Group& group = entry->second.group;
  bytes_ = bytes_ - before + entry->second.member_bytes();
  if (group.take_changed()) changed_[entry->first].membership = true;
  next_deadline_ = std::min(next_deadline_, group.next_deadline());
  if (ConsumerGroup* consumers = entry->second.consumers.get()) {
    if (consumers->take_changed()) changed_[entry->first].consumers = true;
    next_deadline_ = std::min(next_deadline_, consumers->next_deadline());
  }
}

void GroupSet::join(const std::string& id, MemberJoin request, GroupTime now, JoinReply reply) {
  auto entry = entries_.find(id);
  const bool is_new = entry == entries_.end();
  if (is_new) entry = create(id, {.emptied = now.wall}, now);
  const bool may_wait = request.protocol_type == kConsumerProtocolType;
  // A static member that has restarted with the other protocol need not wait for its own session to expire.
  if (entry->second.consumers && may_wait && request.member.instance_id)
    leave(id, {.instance_id = request.member.instance_id}, now);
  if (entry->second.consumers && entry->second.size() > 0) {
    return reply({.error = may_wait ? Code::kCoordinatorLoadInProgress : Code::kInconsistentGroupProtocol,
                  .member_id = request.member.id});
  }
  Group& group = entry->second.group;
  const size_t before = entry->second.member_bytes();
  group.join(std::move(request), membership_room(entry->second), now, std::move(reply));
  account(entry, before);
  if (entry->second.consumers && group.size() > 0) {
    set_consumers(entry, nullptr);
    changed_[id].membership = true;  // Without a row with members, the offsets could expire after a failover.
  }
  if (is_new && group.is_idle()) forget(entry);  // The request was refused.
}

ConsumerRenewal GroupSet::renew_consumer(const std::string& id, const ConsumerHeartbeat& request,
                                         GroupTime now) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end() || !entry->second.consumers) return {};
  const size_t before = entry->second.member_bytes();
  ConsumerRenewal renewal = entry->second.consumers->renew(request, now);
  bytes_ = bytes_ - before + entry->second.member_bytes();
  if (entry->second.consumers->take_changed()) changed_[id].consumers = true;
  return renewal;
}

ConsumerOutcome GroupSet::consumer_heartbeat(const std::string& id, ConsumerHeartbeat request,
                                             GroupTime now) {
  auto entry = entries_.find(id);
  const bool is_new = entry == entries_.end();
  const bool converts = is_new || !entry->second.consumers;
  if (converts && request.epoch != kJoiningEpoch)
    return {Code::kUnknownMemberId, "the group has no such member; join it again"};
  if (converts && !is_new && entry->second.size() > 0) {
    if (entry->second.protocol_type() != kConsumerProtocolType)
      return {Code::kGroupIdNotFound, "the group's members are not consumers; use another group.id"};
    if (request.instance_id) leave(id, {.instance_id = request.instance_id}, now);  // As in join().
    if (entry->second.size() > 0)
      return {Code::kCoordinatorLoadInProgress,
              "waiting until the members with group.protocol=classic have left"};
  }
  if (is_new) entry = create(id, {}, now);
  if (converts)
    set_consumers(entry, std::make_unique<ConsumerGroup>(limits_, lookup_, ConsumerMembership(), now));
  const size_t before = entry->second.member_bytes();
  ConsumerOutcome outcome =
      entry->second.consumers->heartbeat(std::move(request), membership_room(entry->second), now);
  // A refused join has changed nothing, and leaves nothing.
  if (converts && outcome.error != Code::kNone) entry->second.consumers.reset();
  account(entry, before);
  if (is_new && outcome.error != Code::kNone) forget(entry);
  return outcome;
}

void GroupSet::sync(const std::string& id, MemberSync request, GroupTime now, SyncReply reply) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return reply({.error = Code::kUnknownMemberId});
  Group& group = entry->second.group;
  const size_t before = entry->second.member_bytes();
  group.sync(std::move(request), membership_room(entry->second), now, std::move(reply));
  account(entry, before);
}

Code GroupSet::heartbeat(const std::string& id, const MemberClaim& claim, GroupTime now) {
  const auto entry = entries_.find(id);
  return entry == entries_.end() ? Code::kUnknownMemberId : entry->second.group.heartbeat(claim, now);
}

Code GroupSet::leave(const std::string& id, const MemberClaim& claim, GroupTime now) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return Code::kUnknownMemberId;
  const size_t before = entry->second.member_bytes();
  ConsumerGroup* consumers = entry->second.consumers.get();
  const Code error =
      consumers != nullptr ? consumers->leave(claim, now) : entry->second.group.leave(claim, now);
  if (error == Code::kNone) account(entry, before);
  return error;
}

Code GroupSet::admit_commit(Entries::iterator entry, const MemberClaim& claim,
                            std::span<const OffsetUpdate> updates, GroupTime now) {
  if (entry == entries_.end()) {
    if (claim.generation < Generation(0)) return Code::kNone;
    return claim.knows_epochs ? Code::kGroupIdNotFound : Code::kIllegalGeneration;
  }
  if (entry->second.consumers) return entry->second.consumers->admit_commit(claim, updates);
  return entry->second.group.admit_commit(claim, now);
}

Code GroupSet::commit(const std::string& id, const MemberClaim& claim, std::vector<OffsetUpdate> updates,
                      GroupTime now) {
  auto entry = entries_.find(id);
  const bool is_new = entry == entries_.end();
  if (const Code error = admit_commit(entry, claim, updates, now); error != Code::kNone) return error;
  if (updates.empty()) return Code::kNone;
  // An offset that replaces one of the same size needs no room, so a full set keeps serving its consumers.
  size_t growth = is_new ? entry_bytes(id) : 0;
  for (const OffsetUpdate& update : updates) {
    if (update.value.metadata.size() > kMaxOffsetMetadataBytes) return Code::kOffsetMetadataTooLarge;
    size_t needed = offset_bytes(id, update.value);
    if (!is_new) {
      const auto old = entry->second.offsets.find(update.bucket);
      if (old != entry->second.offsets.end()) needed -= std::min(needed, offset_bytes(id, old->second));
    }
    growth += needed;
  }
  if (growth > room()) return Code::kInvalidCommitOffsetSize;
  if (is_new) entry = create(id, {}, now);
  ChangedRows& changed = changed_[id];
  for (OffsetUpdate& update : updates) {
    mark_moved(entry, update.bucket.table);
    update.value.committed = now.wall;
    put_offset(entry, update.bucket, std::move(update.value));
    changed.offsets.insert(update.bucket);
    pending_.supersede(id, update.bucket);
  }
  return Code::kNone;
}

Code GroupSet::commit_pending(const std::string& id, MemberClaim claim, const GroupAdmission& admission,
                              std::vector<OffsetUpdate> updates, GroupTime now) {
  claim.is_transactional = true;
  const auto entry = entries_.find(id);
  if (const Code error = admit_commit(entry, claim, updates, now); error != Code::kNone) return error;
  const size_t for_group = entry == entries_.end() ? entry_bytes(id) : 0;
  if (for_group > room()) return Code::kInvalidCommitOffsetSize;
  const Code error = pending_.add(id, admission, std::move(updates), room() - for_group, now);
  if (error != Code::kNone) return error;
  if (entry == entries_.end()) {
    create(id, {}, now);
  } else if (!entry->second.marks.empty()) {
    for (const model::TableBucket& bucket : pending_.buckets(id)) mark_moved(entry, bucket.table);
  }
  return Code::kNone;
}

void GroupSet::end_transaction(const std::string& id, const model::TransactionMarker& marker, GroupTime now) {
  const auto entry = entries_.find(id);
  for (OffsetUpdate& update : pending_.end(id, marker, now)) {
    STROM_CHECK(entry != entries_.end(), "a group has pending offsets, but does not exist");
    update.value.committed = now.wall;
    put_offset(entry, update.bucket, std::move(update.value));
    changed_[id].offsets.insert(update.bucket);
  }
}

void GroupSet::put_offset(Entries::iterator entry, const model::TableBucket& bucket, CommittedOffset value) {
  entry->second.last_commit = std::max(entry->second.last_commit, value.committed);
  const auto [position, added] = entry->second.offsets.try_emplace(bucket);
  if (!added) bytes_ -= offset_bytes(entry->first, position->second);
  bytes_ += offset_bytes(entry->first, value);
  position->second = std::move(value);
}

Code GroupSet::remove(const std::string& id) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return Code::kGroupIdNotFound;
  if (entry->second.size() > 0) return Code::kNonEmptyGroup;
  erase(entry);
  return Code::kNone;
}

void GroupSet::remove_offsets(const std::string& id, std::span<const model::TableBucket> buckets) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return;
  for (const model::TableBucket& bucket : buckets) {
    pending_.remove(id, bucket);
    const auto removed = entry->second.offsets.extract(bucket);
    if (removed.empty()) continue;
    const size_t freed = offset_bytes(id, removed.mapped());
    bytes_ -= freed;
    deleted_bytes_ += freed;
    changed_[id].offsets.insert(bucket);
  }
  remove_unused_marks(entry);
}

const GroupSet::Entry* GroupSet::find(std::string_view id) const {
  const auto entry = entries_.find(id);
  return entry == entries_.end() ? nullptr : &entry->second;
}

void GroupSet::tick(GroupTime now) {
  if (now.monotonic < next_deadline_) return;
  next_deadline_ = Millis::max();
  for (auto entry = entries_.begin(); entry != entries_.end(); ++entry) {
    const size_t before = entry->second.member_bytes();
    entry->second.group.tick(now);
    if (entry->second.consumers) entry->second.consumers->tick(now);
    account(entry, before);
  }
}

std::vector<std::string> GroupSet::expire(GroupTime now,
                                          const std::function<bool(const model::TableBucket&)>& exists) {
  const auto age = [now](model::Timestamp time) { return Millis(now.wall - time); };
  pending_.expire(now);
  std::vector<std::string> expired;
  for (const auto& [id, entry] : entries_) {
    const Millis retention = entry.offsets.empty() ? std::min(kEmptyGroupRetention, limits_.offset_retention)
                                                   : limits_.offset_retention;
    model::Timestamp used =
        std::max(entry.consumers ? entry.consumers->emptied() : entry.group.emptied(), entry.last_commit);
    for (const auto& [table, mark] : entry.marks) used = std::max(used, mark.is_held ? now.wall : mark.time);
    if (entry.group.is_idle() && entry.size() == 0 && age(used) >= retention &&
        pending_.open_count(id) == 0) {
      expired.push_back(id);
      continue;
    }
    std::vector<model::TableBucket> dropped;
    for (const auto& [bucket, value] : entry.offsets) {
      if (age(value.committed) >= limits_.offset_retention && !exists(bucket)) dropped.push_back(bucket);
    }
    remove_offsets(id, dropped);
  }
  for (const std::string& id : expired) erase(entries_.find(id));
  return expired;
}

void GroupSet::abort_requests(Code error) {
  for (auto& [id, entry] : entries_) entry.group.abort_requests(error);
}

std::vector<GroupRow> GroupSet::take_changes() {
  // A member gets its assignment only after these rows are stored.
  for (const auto& [id, changed] : changed_) {
    if (changed.membership || changed.consumers) mark_subscribed(entries_.find(id));
  }
  std::vector<GroupRow> rows;
  for (const auto& [id, changed] : std::exchange(changed_, {})) {
    const Entry* entry = find(id);
    // Marks come first, so that no stored commit of the group counts as a copy, and no copy as its own.
    for (const model::TableId table : changed.marks) {
      GroupRow& row = rows.emplace_back(GroupRow{.group = id, .marked = table});
      if (entry != nullptr && entry->marks.contains(table)) row.mark = entry->marks.at(table);
    }
    for (const model::TableBucket& bucket : changed.offsets) {
      GroupRow& row = rows.emplace_back(GroupRow{.group = id, .bucket = bucket});
      if (entry == nullptr) continue;
      if (const auto found = entry->offsets.find(bucket); found != entry->offsets.end())
        row.offset = found->second;
    }
    if (changed.membership) {
      GroupRow& row = rows.emplace_back(GroupRow{.group = id});
      if (entry != nullptr) row.membership = entry->group.membership();
    }
    if (changed.consumers) {
      GroupRow& row = rows.emplace_back(GroupRow{.group = id, .is_of_consumers = true});
      if (entry != nullptr && entry->consumers) row.consumers = entry->consumers->membership();
    }
  }
  pending_.take_changes(rows);
  deleted_bytes_ = 0;
  return rows;
}

}  // namespace strom::kafka
