#include "kafka/group/group_rows.h"

#include <algorithm>
#include <set>

#include "base/display_text.h"
#include "format/key/key_encoder.h"
#include "format/kv_batch.h"
#include "format/row/row_codec.h"
#include "kafka/group/group_documents.h"
#include "model/group_table.h"

namespace strom::kafka {

namespace {

using format::ArrayValue;
using format::RowValue;
using format::Value;

// The table IDs in the keys of the rows that are not offsets.
constexpr int64_t kMembershipRowId = -1;
constexpr int64_t kTransactionRowId = -2;
constexpr int64_t kConsumersRowId = -3;
constexpr int64_t kMarkRowId = -4;

// The positions of the columns of model::group_table_descriptor().
namespace group_column {
enum : size_t {
  kGroup,
  kTable,
  kPartition,
  kBucket,
  kUpdated,
  kOffset,
  kEpoch,
  kMetadata,
  kMembership,
  kAll
};
}  // namespace group_column

struct GroupTableCodec {
  model::Schema schema = model::group_table_descriptor(1).schema;
  model::DataType row_type = schema.row_type();
  format::KeyEncoder primary_key =
      format::KeyEncoder::make(format::KeyEncoding::kCompacted, row_type, schema.primary_key()).value();
  format::KeyEncoder bucket_key =
      format::KeyEncoder::make(format::KeyEncoding::kCompacted, row_type, {schema.primary_key()[0]}).value();
};

const GroupTableCodec& group_table_codec() {
  static const GroupTableCodec codec;
  return codec;
}

RowValue member_value(const GroupMember& member) {
  ArrayValue protocols;
  for (const GroupProtocol& protocol : member.protocols)
    protocols.elements.emplace_back(RowValue{{protocol.name, protocol.metadata}});
  return {{member.id, member.instance_id ? Value(*member.instance_id) : Value(), member.client_id,
           member.client_host, int64_t{member.session_timeout.count()},
           int64_t{member.rebalance_timeout.count()}, std::move(protocols), member.assignment}};
}

RowValue membership_value(const Membership& membership) {
  ArrayValue members;
  for (const GroupMember& member : membership.members) members.elements.emplace_back(member_value(member));
  RowValue value{{std::string(to_string(membership.state)), membership.generation.value,
                  membership.protocol_type, membership.protocol, membership.leader}};
  value.fields.emplace_back(std::move(members));
  return value;
}

RowValue group_row_value(const GroupRow& row) {
  using namespace group_column;
  RowValue value;
  value.fields.resize(kAll);
  value.fields[kGroup] = row.group;
  value.fields[kTable] = row.bucket ? row.bucket->table.value : kMembershipRowId;
  value.fields[kPartition] = row.bucket && row.bucket->partition ? row.bucket->partition->value : int64_t{-1};
  value.fields[kBucket] = row.bucket ? row.bucket->bucket.value : int32_t{-1};
  if (row.is_of_consumers) value.fields[kTable] = kConsumersRowId;
  if (row.producer) {
    value.fields[kTable] = kTransactionRowId;
    value.fields[kPartition] = row.producer->value;
  }
  if (row.marked) {
    value.fields[kTable] = kMarkRowId;
    value.fields[kPartition] = row.marked->value;
  }
  if (row.mark) {
    value.fields[kUpdated] = format::Timestamp{row.mark->time.value};
    value.fields[kMetadata] = encode_copy_mark(*row.mark);
  } else if (row.transaction) {
    value.fields[kUpdated] = format::Timestamp{row.transaction->time.value};
    value.fields[kMetadata] = encode_group_transaction(*row.transaction);
  } else if (row.consumers) {
    if (row.consumers->emptied != model::kNoTimestamp)
      value.fields[kUpdated] = format::Timestamp{row.consumers->emptied.value};
    value.fields[kMetadata] = encode_consumer_membership(*row.consumers);
  } else if (row.offset) {
    value.fields[kUpdated] = format::Timestamp{row.offset->committed.value};
    value.fields[kOffset] = row.offset->offset.value;
    value.fields[kEpoch] = row.offset->leader_epoch.value;
    value.fields[kMetadata] = Buffer(row.offset->metadata.begin(), row.offset->metadata.end());
  } else if (row.membership) {
    if (row.membership->emptied != model::kNoTimestamp)
      value.fields[kUpdated] = format::Timestamp{row.membership->emptied.value};
    value.fields[kMembership] = membership_value(*row.membership);
  }
  return value;
}

// Takes the fields of a decoded row in order. A null becomes a default value, and marks the row as corrupt.
class RequiredFields {
 public:
  RequiredFields(Value& row, bool& complete) : row_(row), complete_(complete) {}

  template <class T>
  std::optional<T> optional() {
    if (!row_.is<RowValue>()) return std::nullopt;
    Value& field = row_.get<RowValue>().fields.at(next_++);
    return field.is<T>() ? std::optional(std::move(field.get<T>())) : std::nullopt;
  }
  template <class T>
  T take() {
    std::optional<T> field = optional<T>();
    complete_ = complete_ && field.has_value();
    return field ? *std::move(field) : T();
  }

 private:
  Value& row_;
  bool& complete_;
  size_t next_ = 0;
};

GroupMember read_stored_member(Value& value, bool& complete) {
  RequiredFields fields(value, complete);
  GroupMember member{fields.take<std::string>(),     fields.optional<std::string>(),
                     fields.take<std::string>(),     fields.take<std::string>(),
                     Millis(fields.take<int64_t>()), Millis(fields.take<int64_t>())};
  for (Value& element : fields.take<ArrayValue>().elements) {
    RequiredFields protocol(element, complete);
    member.protocols.push_back({protocol.take<std::string>(), protocol.take<Buffer>()});
  }
  member.assignment = fields.take<Buffer>();
  return member;
}

Membership read_stored_membership(Value& value, bool& complete) {
  RequiredFields fields(value, complete);
  const auto state = parse_group_state(fields.take<std::string>());
  complete = complete && state.has_value();
  Membership membership{state.value_or(GroupState::kEmpty), Generation(fields.take<int32_t>()),
                        fields.take<std::string>(), fields.take<std::string>(), fields.take<std::string>()};
  for (Value& element : fields.take<ArrayValue>().elements)
    membership.members.push_back(read_stored_member(element, complete));
  return membership;
}

bool is_consistent_membership(const Membership& membership) {
  const std::vector<GroupMember>& members = membership.members;
  if (membership.state > GroupState::kStable) return false;
  if (members.empty() || membership.state == GroupState::kEmpty)
    return members.empty() && membership.state == GroupState::kEmpty;
  const auto is_timeout = [](Millis time) { return time > Millis(0) && time <= Millis(INT32_MAX); };
  std::set<std::string_view> ids;
  std::set<std::string_view> instances;
  for (const GroupMember& member : members) {
    if (member.id.empty() || !ids.insert(member.id).second) return false;
    if (member.instance_id && !instances.insert(*member.instance_id).second) return false;
    if (!is_timeout(member.session_timeout) || !is_timeout(member.rebalance_timeout)) return false;
    if (member.protocols.size() > kMaxMemberProtocols) return false;
  }
  const auto is_common = [&](const std::string& protocol) {
    return std::ranges::all_of(members, [&](const auto& member) { return member.metadata(protocol); });
  };
  if (membership.state == GroupState::kPreparingRebalance)
    return std::ranges::any_of(members.front().protocols, is_common, &GroupProtocol::name);
  return ids.contains(membership.leader) && is_common(membership.protocol);
}

}  // namespace

model::BucketId bucket_of_group(std::string_view group, int32_t bucket_count) {
  const Buffer key = group_table_codec().bucket_key.encode(group_row_value({std::string(group)})).value();
  return format::bucket_of(format::KeyEncoding::kCompacted, key, bucket_count).value();
}

std::vector<Buffer> encode_group_rows(std::span<const GroupRow> rows, size_t batch_bytes) {
  const GroupTableCodec& codec = group_table_codec();
  const format::KvBatchBuilder::Options options{.schema = model::SchemaId(1)};
  std::vector<Buffer> batches;
  format::KvBatchBuilder batch(options);
  for (const GroupRow& row : rows) {
    if (batch.size() > std::max(batch_bytes, format::kKvBatchHeaderSize))
      batches.push_back(std::exchange(batch, format::KvBatchBuilder(options)).finish());
    const RowValue value = group_row_value(row);
    const Buffer key = codec.primary_key.encode(value).value();
    if (row.has_value()) {
      batch.put(key, format::encode_row(format::RowFormat::kCompacted, codec.row_type, value).value());
    } else {
      batch.remove(key);
    }
  }
  batches.push_back(std::move(batch).finish());
  return batches;
}

Result<GroupRow> decode_group_row(ByteView bytes) {
  Value value =
      STROM_TRY(format::decode_row(format::RowFormat::kCompacted, group_table_codec().row_type, bytes));
  bool valid = true;
  RequiredFields fields(value, valid);
  GroupRow row{fields.take<std::string>()};
  const model::TableId table(fields.take<int64_t>());
  const model::PartitionId partition(fields.take<int64_t>());
  const model::BucketId bucket(fields.take<int32_t>());
  const auto updated = fields.optional<format::Timestamp>();
  const model::Timestamp time = updated ? model::Timestamp(updated->millis) : model::kNoTimestamp;
  if (table.value < kMarkRowId) return row;
  const Value& metadata = value.get<RowValue>().fields[group_column::kMetadata];
  const ByteView document = metadata.is<Buffer>() ? ByteView(metadata.get<Buffer>()) : ByteView();
  if (table.value == kMarkRowId) {
    row.marked = model::TableId(partition.value);
    row.mark = decode_copy_mark(document);
    if (row.mark) row.mark->time = time;
  } else if (table.value == kConsumersRowId) {
    row.is_of_consumers = true;
    row.consumers = decode_consumer_membership(document);
    if (row.consumers) row.consumers->emptied = time;
  } else if (table.value == kTransactionRowId) {
    row.producer = model::WriterId(partition.value);
    row.transaction = decode_group_transaction(document);
    if (row.transaction) row.transaction->time = time;
  } else if (table.value == kMembershipRowId) {
    row.membership = read_stored_membership(value.get<RowValue>().fields[group_column::kMembership], valid);
    row.membership->emptied = time;
    valid = valid && is_consistent_membership(*row.membership);
  } else {
    row.bucket = {table, partition.value < 0 ? std::nullopt : std::optional(partition), bucket};
    row.offset = {model::Offset(fields.take<int64_t>()), model::LeaderEpoch(fields.take<int32_t>()),
                  strom::to_string(fields.take<Buffer>()), time};
  }
  if (valid && row.has_value() && is_valid_group_id(row.group) && time >= model::kNoTimestamp) return row;
  return make_error(ErrorCode::kCorruptRecord, "a stored row of consumer group '{}' is corrupt",
                    excerpt(row.group));
}

}  // namespace strom::kafka
