#include "kafka/group/group_set.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace strom::kafka {

namespace {

// A group without offsets stays this long after its last member, so that tools can still show it.
constexpr Millis kEmptyGroupRetention = std::chrono::minutes(10);

size_t group_entry_bytes(std::string_view id) { return 1024 + id.size(); }

// Each row of an offset repeats the group's ID while it is written.
size_t offset_entry_bytes(std::string_view id, const CommittedOffset& value) {
  return 128 + id.size() + value.metadata.size();
}

}  // namespace

void GroupSet::restore(GroupRow row, GroupTime now) {
  auto entry = entries_.find(row.group);
  if (row.membership) {
    std::map<model::TableBucket, CommittedOffset> offsets;
    if (entry != entries_.end()) {
      offsets = entry->second.offsets;
      forget(entry);
    }
    entry = create(row.group, *std::move(row.membership), now);
    for (auto& [bucket, value] : offsets) put_offset(entry, bucket, std::move(value));
  } else if (row.offset) {
    if (entry == entries_.end()) entry = create(row.group, {}, now);
    put_offset(entry, row.bucket.value(), *std::move(row.offset));
  }
}

GroupSet::Entries::iterator GroupSet::create(const std::string& id, Membership membership, GroupTime now) {
  STROM_CHECK(is_valid_group_name(id), "invalid group ID of {} bytes", id.size());
  const auto entry = entries_.emplace(id, Entry{Group(limits_, std::move(membership), now)}).first;
  bytes_ += group_entry_bytes(id) + entry->second.group.bytes();
  next_deadline_ = std::min(next_deadline_, entry->second.group.next_deadline());
  return entry;
}

void GroupSet::forget(Entries::iterator entry) {
  const std::string& id = entry->first;
  bytes_ -= group_entry_bytes(id) + entry->second.group.bytes();
  for (const auto& [bucket, value] : entry->second.offsets) bytes_ -= offset_entry_bytes(id, value);
  entries_.erase(entry);
}

void GroupSet::erase(Entries::iterator entry) {
  STROM_CHECK(entry->second.group.size() == 0, "group {} is deleted while it has members", entry->first);
  ChangedRows& changed = changed_[entry->first];
  changed.membership = true;
  for (const auto& [bucket, value] : entry->second.offsets) changed.offsets.insert(bucket);
  const size_t before = bytes_;
  forget(entry);
  deleted_bytes_ += before - bytes_;
}

size_t GroupSet::room() const {
  return limits_.max_bytes - std::min(limits_.max_bytes, bytes_ + deleted_bytes_);
}

size_t GroupSet::membership_room(const Group& group) const {
  return std::min(room(), kMaxMembershipBytes - std::min(kMaxMembershipBytes, group.bytes()));
}

void GroupSet::account(Entries::iterator entry, size_t before) {
  Group& group = entry->second.group;
  bytes_ = bytes_ - before + group.bytes();
  if (group.take_changed()) changed_[entry->first].membership = true;
  next_deadline_ = std::min(next_deadline_, group.next_deadline());
}

void GroupSet::join(const std::string& id, MemberJoin request, GroupTime now, JoinReply reply) {
  auto entry = entries_.find(id);
  const bool is_new = entry == entries_.end();
  if (is_new) entry = create(id, {.emptied = now.wall}, now);
  Group& group = entry->second.group;
  const size_t before = group.bytes();
  group.join(std::move(request), membership_room(group), now, std::move(reply));
  account(entry, before);
  if (is_new && group.is_idle()) forget(entry);  // The request was refused.
}

void GroupSet::sync(const std::string& id, MemberSync request, GroupTime now, SyncReply reply) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return reply({.error = Code::kUnknownMemberId});
  Group& group = entry->second.group;
  const size_t before = group.bytes();
  group.sync(std::move(request), membership_room(group), now, std::move(reply));
  account(entry, before);
}

Code GroupSet::heartbeat(const std::string& id, const MemberClaim& claim, GroupTime now) {
  const auto entry = entries_.find(id);
  return entry == entries_.end() ? Code::kUnknownMemberId : entry->second.group.heartbeat(claim, now);
}

Code GroupSet::leave(const std::string& id, const MemberClaim& claim, GroupTime now) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return Code::kUnknownMemberId;
  const size_t before = entry->second.group.bytes();
  const Code error = entry->second.group.leave(claim, now);
  if (error == Code::kNone) account(entry, before);
  return error;
}

Code GroupSet::commit(const std::string& id, const MemberClaim& claim, std::vector<OffsetUpdate> updates,
                      GroupTime now) {
  auto entry = entries_.find(id);
  const bool is_new = entry == entries_.end();
  if (is_new && claim.generation >= Generation(0)) return Code::kIllegalGeneration;
  if (!is_new) {
    const Code error = entry->second.group.admit_commit(claim, now);
    if (error != Code::kNone) return error;
  }
  if (updates.empty()) return Code::kNone;
  // An offset that replaces one of the same size needs no room, so a full set keeps serving its consumers.
  size_t growth = is_new ? group_entry_bytes(id) : 0;
  for (const OffsetUpdate& update : updates) {
    if (update.value.metadata.size() > kMaxOffsetMetadataBytes) return Code::kOffsetMetadataTooLarge;
    size_t needed = offset_entry_bytes(id, update.value);
    if (!is_new) {
      const auto old = entry->second.offsets.find(update.bucket);
      if (old != entry->second.offsets.end()) needed -= std::min(needed, offset_entry_bytes(id, old->second));
    }
    growth += needed;
  }
  if (growth > room()) return Code::kInvalidCommitOffsetSize;
  if (is_new) entry = create(id, {}, now);
  ChangedRows& changed = changed_[id];
  for (OffsetUpdate& update : updates) {
    update.value.committed = now.wall;
    put_offset(entry, update.bucket, std::move(update.value));
    changed.offsets.insert(update.bucket);
  }
  return Code::kNone;
}

void GroupSet::put_offset(Entries::iterator entry, const model::TableBucket& bucket, CommittedOffset value) {
  entry->second.last_commit = std::max(entry->second.last_commit, value.committed);
  const auto [position, added] = entry->second.offsets.try_emplace(bucket);
  if (!added) bytes_ -= offset_entry_bytes(entry->first, position->second);
  bytes_ += offset_entry_bytes(entry->first, value);
  position->second = std::move(value);
}

Code GroupSet::remove(const std::string& id) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return Code::kGroupIdNotFound;
  if (entry->second.group.size() > 0) return Code::kNonEmptyGroup;
  erase(entry);
  return Code::kNone;
}

void GroupSet::remove_offsets(const std::string& id, std::span<const model::TableBucket> buckets) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return;
  for (const model::TableBucket& bucket : buckets) {
    const auto removed = entry->second.offsets.extract(bucket);
    if (removed.empty()) continue;
    const size_t freed = offset_entry_bytes(id, removed.mapped());
    bytes_ -= freed;
    deleted_bytes_ += freed;
    changed_[id].offsets.insert(bucket);
  }
}

const GroupSet::Entry* GroupSet::find(std::string_view id) const {
  const auto entry = entries_.find(id);
  return entry == entries_.end() ? nullptr : &entry->second;
}

void GroupSet::tick(GroupTime now) {
  if (now.monotonic < next_deadline_) return;
  next_deadline_ = Millis::max();
  for (auto entry = entries_.begin(); entry != entries_.end(); ++entry) {
    const size_t before = entry->second.group.bytes();
    entry->second.group.tick(now);
    account(entry, before);
  }
}

std::vector<std::string> GroupSet::expire(GroupTime now,
                                          const std::function<bool(const model::TableBucket&)>& exists) {
  const auto age = [now](model::Timestamp time) { return Millis(now.wall - time); };
  std::vector<std::string> expired;
  for (const auto& [id, entry] : entries_) {
    const Millis retention = entry.offsets.empty() ? std::min(kEmptyGroupRetention, limits_.offset_retention)
                                                   : limits_.offset_retention;
    if (entry.group.is_idle() && age(std::max(entry.group.emptied(), entry.last_commit)) >= retention) {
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
  std::vector<GroupRow> rows;
  for (const auto& [id, changed] : std::exchange(changed_, {})) {
    const Entry* entry = find(id);
    for (const model::TableBucket& bucket : changed.offsets) {
      GroupRow& row = rows.emplace_back(GroupRow{.group = id, .bucket = bucket});
      if (entry == nullptr) continue;
      if (const auto found = entry->offsets.find(bucket); found != entry->offsets.end())
        row.offset = found->second;
    }
    if (!changed.membership) continue;
    GroupRow& row = rows.emplace_back(GroupRow{.group = id});
    if (entry != nullptr) row.membership = entry->group.membership();
  }
  deleted_bytes_ = 0;
  return rows;
}

}  // namespace strom::kafka
