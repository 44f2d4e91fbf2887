#include "kafka/group/group_documents.h"

#include <algorithm>
#include <set>

#include "kafka/codec.h"
#include "kafka/group/assignors.h"

namespace strom::kafka {

namespace {

// Reads or writes a document. Its lists are not Codec's arrays, whose limit is too low for a large group.
class GroupDocument {
 public:
  GroupDocument() : codec_(Buffer(), 0, false), reads_(false) {}
  explicit GroupDocument(ByteView bytes) : codec_(Slice(nullptr, bytes), 0, false), reads_(true) {}

  // Returns whether the document is well formed. Later releases may append fields to it.
  template <class T>
  bool convert(T& value) {
    int16_t version = 0;
    codec_(version);
    field(value);
    return version == 0 && is_valid_ && codec_.status().ok();
  }
  Buffer take() { return std::move(codec_.output()); }

 private:
  template <class... Field>
  void fields(Field&... values) {
    (field(values), ...);
  }
  template <class T>
  void field(std::vector<T>& values) {
    auto count = static_cast<int32_t>(values.size());
    codec_(count);
    is_valid_ = is_valid_ && count >= 0;
    for (size_t i = 0; is_valid_ && i < static_cast<size_t>(count) && codec_.status().ok(); ++i)
      field(reads_ ? values.emplace_back() : values[i]);
  }
  void field(std::string& value) { codec_(value); }
  void field(std::optional<Assignor>& value) {
    std::string name(value ? to_string(*value) : "");
    codec_(name);
    value = parse_assignor(name);
  }
  void field(Millis& value) {
    auto count = static_cast<int32_t>(value.count());
    codec_(count);
    value = Millis(count);
  }
  void field(ConsumerPartition& value) { codec_(value.table.value, value.index); }
  void field(HeldPartition& value) {
    field(value.partition);
    codec_(value.since.value, value.is_revoked);
  }
  void field(ConsumerPattern& value) { codec_(value.text, value.viewer); }
  void field(PatternMatches& value) { fields(value.pattern, value.topics); }
  void field(SubscribedTopic& value) { codec_(value.name, value.table.value, value.partitions); }
  void field(ConsumerMember& value) {
    codec_(value.id, value.instance_id, value.rack, value.client_id, value.client_host, value.epoch.value,
           value.previous_epoch.value);
    fields(value.rebalance_timeout, value.assignor, value.topics, value.pattern, value.held, value.target);
  }
  void field(ConsumerMembership& value) {
    codec_(value.epoch.value, value.assignment_epoch.value);
    fields(value.members, value.patterns, value.topics);
  }
  void field(PendingOffset& value) {
    codec_(value.bucket.table.value, value.bucket.bucket.value, value.value.offset.value,
           value.value.leader_epoch.value, value.value.metadata, value.value.committed.value, value.order,
           value.is_superseded);
  }
  void field(GroupTransaction& value) {
    codec_(value.transactional_id, value.epoch, value.number.value, value.is_open);
    field(value.offsets);
  }
  void field(PartitionOffset& value) { codec_(value.partition.value, value.offset.value); }
  void field(CopyMark& value) {
    codec_(value.topic, value.stamp, value.is_moved, value.is_held);
    field(value.moved_at);
  }

  Codec codec_;
  const bool reads_;
  bool is_valid_ = true;
};

template <class T>
Buffer encode_group_document(T& value) {
  GroupDocument document;
  document.convert(value);
  return document.take();
}

template <class Range, class Projection = std::identity>
bool is_strictly_ascending(const Range& values, Projection projection = {}) {
  return std::ranges::adjacent_find(values, std::ranges::greater_equal(), projection) == values.end();
}

bool is_consistent_consumer_group(const ConsumerMembership& group) {
  std::set<std::string_view> instances;
  std::set<ConsumerPartition> held;
  std::set<ConsumerPartition> targets;
  for (const ConsumerMember& member : group.members) {
    if (member.instance_id && !instances.insert(*member.instance_id).second) return false;
    if (!is_strictly_ascending(member.topics) || !is_strictly_ascending(member.target) ||
        !is_strictly_ascending(member.held, &HeldPartition::partition)) {
      return false;
    }
    for (const HeldPartition& entry : member.held) {
      if (!held.insert(entry.partition).second) return false;
    }
    for (const ConsumerPartition& partition : member.target) {
      if (!targets.insert(partition).second) return false;
    }
  }
  const auto is_sorted = [](const PatternMatches& matches) { return is_strictly_ascending(matches.topics); };
  const auto has_partitions = [](const SubscribedTopic& topic) { return topic.partitions > 0; };
  return group.epoch >= Generation(0) && is_strictly_ascending(group.members, &ConsumerMember::id) &&
         std::ranges::all_of(group.patterns, is_sorted) && std::ranges::all_of(group.topics, has_partitions);
}

}  // namespace

Buffer encode_consumer_membership(ConsumerMembership membership) { return encode_group_document(membership); }

Buffer encode_group_transaction(GroupTransaction transaction) { return encode_group_document(transaction); }

Buffer encode_copy_mark(CopyMark mark) { return encode_group_document(mark); }

std::optional<ConsumerMembership> decode_consumer_membership(ByteView bytes) {
  ConsumerMembership group;
  if (!GroupDocument(bytes).convert(group) || !is_consistent_consumer_group(group)) return std::nullopt;
  return group;
}

std::optional<GroupTransaction> decode_group_transaction(ByteView bytes) {
  GroupTransaction transaction;
  if (!GroupDocument(bytes).convert(transaction)) return std::nullopt;
  const auto has_successor = [](const PendingOffset& offset) { return offset.order < INT64_MAX; };
  const bool is_consistent = is_strictly_ascending(transaction.offsets, &PendingOffset::bucket) &&
                             std::ranges::all_of(transaction.offsets, has_successor) &&
                             (transaction.is_open || transaction.offsets.empty());
  if (!is_consistent) return std::nullopt;
  return transaction;
}

std::optional<CopyMark> decode_copy_mark(ByteView bytes) {
  CopyMark mark;
  if (!GroupDocument(bytes).convert(mark)) return std::nullopt;
  return mark;
}

}  // namespace strom::kafka
