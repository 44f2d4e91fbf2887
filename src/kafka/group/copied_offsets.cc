// The part of GroupSet that stores the offsets which a mirror copies, and their marks.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "kafka/group/consumer_protocol.h"
#include "kafka/group/group_set.h"

namespace strom::kafka {

namespace {

std::vector<PartitionOffset> offsets_in_table(const GroupSet::Entry& entry, model::TableId table) {
  std::vector<PartitionOffset> found;
  for (auto offset = entry.offsets.lower_bound({table, std::nullopt, model::BucketId(INT32_MIN)});
       offset != entry.offsets.end() && offset->first.table == table; ++offset) {
    found.push_back({offset->first.bucket, offset->second.offset});
  }
  return found;
}

// Returns nothing if the members may read any topic.
std::optional<TopicNames> topics_of_members(const GroupSet::Entry& entry) {
  if (entry.size() == 0) return TopicNames();
  if (entry.consumers) return entry.consumers->subscribed_topics();
  return subscribed_topics(entry.group.membership());
}

struct CopyChanges {
  std::vector<OffsetUpdate> updates;
  std::vector<model::TableBucket> deletions;
  CopyOutcome outcome = CopyOutcome::kCopied;
};

CopyChanges changes_of_copy(const GroupSet::Entry* entry, const OffsetCopy& source) {
  if (entry == nullptr) return {source.offsets};
  CopyChanges changes;
  std::set<model::BucketId> listed;
  for (const OffsetUpdate& update : source.offsets) {
    listed.insert(update.bucket.bucket);
    const auto old = entry->offsets.find(update.bucket);
    const CommittedOffset* stored = old == entry->offsets.end() ? nullptr : &old->second;
    if (stored != nullptr && update.value.offset < stored->offset && !source.may_rewind) {
      changes.outcome = CopyOutcome::kRewindHeld;
    } else if (stored == nullptr || update.value.offset != stored->offset ||
               update.value.metadata != stored->metadata) {
      changes.updates.push_back(update);
    }
  }
  for (const PartitionOffset& stored : offsets_in_table(*entry, source.table)) {
    if (listed.contains(stored.partition)) continue;
    if (source.may_delete) {
      changes.deletions.push_back({source.table, std::nullopt, stored.partition});
    } else if (changes.outcome == CopyOutcome::kCopied) {
      changes.outcome = CopyOutcome::kDeletionHeld;
    }
  }
  return changes;
}

}  // namespace

size_t GroupSet::mark_bytes(std::string_view id, const CopyMark& mark) {
  return 192 + id.size() + mark.topic.size() + mark.moved_at.size() * sizeof(PartitionOffset);
}

void GroupSet::put_mark(Entries::iterator entry, model::TableId table, std::optional<CopyMark> mark) {
  if (const auto old = entry->second.marks.extract(table)) bytes_ -= mark_bytes(entry->first, old.mapped());
  changed_[entry->first].marks.insert(table);
  if (!mark) return;
  bytes_ += mark_bytes(entry->first, *mark);
  entry->second.marks.emplace(table, *std::move(mark));
}

void GroupSet::mark_moved(Entries::iterator entry, model::TableId table) {
  const auto found = entry->second.marks.find(table);
  if (found == entry->second.marks.end() || found->second.is_moved) return;
  CopyMark mark = found->second;
  mark.is_moved = true;
  mark.is_held = false;
  mark.moved_at = offsets_in_table(entry->second, table);
  put_mark(entry, table, std::move(mark));
}

void GroupSet::mark_subscribed(Entries::iterator entry) {
  const auto is_moved = [](const auto& marked) { return marked.second.is_moved; };
  if (entry == entries_.end() || std::ranges::all_of(entry->second.marks, is_moved)) return;
  const std::optional<TopicNames> topics = topics_of_members(entry->second);
  std::vector<model::TableId> tables;
  for (const auto& [table, mark] : entry->second.marks) {
    if (!topics || topics->contains(mark.topic)) tables.push_back(table);
  }
  for (const model::TableId table : tables) mark_moved(entry, table);
}

void GroupSet::remove_unused_marks(Entries::iterator entry) {
  std::vector<model::TableId> unused;
  for (const auto& [table, mark] : entry->second.marks) {
    if (offsets_in_table(entry->second, table).empty()) unused.push_back(table);
  }
  for (const model::TableId table : unused) put_mark(entry, table, std::nullopt);
}

bool GroupSet::has_moved(Entries::iterator entry, const OffsetCopy& source) {
  if (entry == entries_.end()) return false;
  const auto mark = entry->second.marks.find(source.table);
  if (mark != entry->second.marks.end() && mark->second.is_moved) return true;
  if (mark == entry->second.marks.end()) {
    if (!offsets_in_table(entry->second, source.table).empty()) return true;
    const auto is_in_table = [&](const model::TableBucket& bucket) { return bucket.table == source.table; };
    if (std::ranges::any_of(pending_.buckets(entry->first), is_in_table)) return true;
  }
  const std::optional<TopicNames> topics = topics_of_members(entry->second);
  if (topics && !topics->contains(source.topic)) return false;
  mark_moved(entry, source.table);
  return true;
}

CopyOutcome GroupSet::copy(const std::string& id, const OffsetCopy& source, GroupTime now) {
  auto entry = entries_.find(id);
  if (has_moved(entry, source)) return CopyOutcome::kMoved;
  const Entry* old = find(id);
  const bool is_marked = old != nullptr && old->marks.contains(source.table);
  if (!is_marked && source.offsets.empty()) return CopyOutcome::kCopied;
  CopyMark mark = is_marked ? old->marks.at(source.table) : CopyMark{source.topic};
  if (source.stamp < mark.stamp) return CopyOutcome::kStale;
  CopyChanges changes = changes_of_copy(old, source);
  size_t growth = (old == nullptr ? entry_bytes(id) : 0) + (is_marked ? 0 : mark_bytes(id, mark));
  for (const OffsetUpdate& update : changes.updates) {
    STROM_CHECK(
        update.bucket.table == source.table && update.value.metadata.size() <= kMaxOffsetMetadataBytes,
        "a copied offset is invalid");
    const size_t needed = offset_bytes(id, update.value);
    const bool replaces = old != nullptr && old->offsets.contains(update.bucket);
    growth += needed - (replaces ? std::min(needed, offset_bytes(id, old->offsets.at(update.bucket))) : 0);
  }
  if (growth > room()) return CopyOutcome::kNoRoom;
  if (old == nullptr) entry = create(id, {}, now);
  // After the promotion, this keeps a group for as long as the source has it.
  const bool renews = !mark.is_held && Millis(now.wall - mark.time) >= limits_.offset_retention / 2;
  if (!is_marked || renews) {
    mark.is_held = true;
    mark.time = now.wall;
  }
  mark.stamp = source.stamp;
  if (renews || !changes.updates.empty() || !changes.deletions.empty()) {
    put_mark(entry, source.table, std::move(mark));
  } else {
    entry->second.marks.at(source.table).stamp = source.stamp;
  }
  for (OffsetUpdate& update : changes.updates) {
    update.value.committed = now.wall;
    put_offset(entry, update.bucket, std::move(update.value));
    changed_[id].offsets.insert(update.bucket);
  }
  remove_offsets(id, changes.deletions);
  const Entry& left = entry->second;
  if (left.offsets.empty() && left.protocol_type().empty() && left.group.is_idle() &&
      pending_.open_count(id) == 0) {
    erase(entry);
  }
  return changes.outcome;
}

void GroupSet::release_copies(GroupTime now, const std::function<bool(model::TableId)>& is_mirrored) {
  for (auto& [id, entry] : entries_) {
    for (auto& [table, mark] : entry.marks) {
      // A table that was unknown for a moment, or undropped, is held again.
      if (mark.is_moved || mark.is_held == is_mirrored(table)) continue;
      mark.is_held = !mark.is_held;
      mark.time = now.wall;
      changed_[id].marks.insert(table);
    }
  }
}

}  // namespace strom::kafka
