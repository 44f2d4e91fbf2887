#include "coordinator/admission.h"

#include <algorithm>
#include <set>

#include "base/strings.h"
#include "model/local_paths.h"
#include "model/names.h"
#include "model/table_options.h"

namespace strom::coordinator {

namespace {

constexpr size_t kMaxFileNameBytes = 255;
constexpr size_t kMaxPartitionKeys = 117;  // one-letter values and their separators fit any partition ID
constexpr int64_t kMaxBinaryBytes = int64_t{64} << 20;
constexpr int32_t kMaxFieldId = 1 << 30;

// JSON parsing has limits that ALTER requests bypass, and serialization replaces invalid UTF-8.
template <class Descriptor>
Status check_round_trip(ErrorCode code, std::string_view what, const Descriptor& descriptor,
                        const Descriptor* previous) {
  const std::string json = descriptor.to_json();
  const std::string previous_json = previous == nullptr ? "" : previous->to_json();
  STROM_TRY(check_document_size(code, what, json.size(), previous_json.size()));
  const auto parsed = Descriptor::parse_json(json);
  if (!parsed.ok()) {
    const bool shrinks = json.size() < previous_json.size() && !Descriptor::parse_json(previous_json).ok();
    if (shrinks) return {};
    return make_error(code, "{} could not be loaded after the change: {}", what, parsed.error().message);
  }
  // Only a replaced byte sequence makes the two differ.
  if (parsed->comment == descriptor.comment && parsed->custom_properties == descriptor.custom_properties) {
    if constexpr (requires { descriptor.schema; }) {
      if (parsed->schema == descriptor.schema && parsed->properties == descriptor.properties) return {};
    } else {
      return {};
    }
  }
  return make_error(code, "{} has a name, comment or property that is not valid UTF-8", what);
}

// A BINARY(n) value takes n bytes in an Arrow batch even when it is null.
int64_t binary_bytes(const model::DataType& type) {
  int64_t bytes = type.root == model::TypeRoot::kBinary ? type.length : 0;
  for (const model::DataType& child : type.children) bytes += binary_bytes(child);
  for (const model::DataField& field : type.fields) bytes += binary_bytes(field.type);
  return bytes;
}

Status check_binary_width(const model::TableDescriptor& table, const model::TableDescriptor* previous) {
  const int64_t bytes = binary_bytes(table.schema.row_type());
  if (bytes <= kMaxBinaryBytes) return {};
  if (previous != nullptr && bytes <= binary_bytes(previous->schema.row_type())) return {};
  return make_error(ErrorCode::kInvalidTable,
                    "the BINARY columns have a total length of {} bytes, the limit is {}; use BYTES", bytes,
                    kMaxBinaryBytes);
}

Status check_partition_key_list(const std::vector<std::string>& keys) {
  if (keys.size() > kMaxPartitionKeys) {
    return make_error(ErrorCode::kInvalidTable, "the table has {} partition keys, the limit is {}",
                      keys.size(), kMaxPartitionKeys);
  }
  std::set<std::string_view> seen;
  for (const std::string& key : keys) {
    if (!seen.insert(key).second)
      return make_error(ErrorCode::kInvalidTable, "duplicate partition key '{}'", key);
  }
  return {};
}

// Estimates the node before the assignment is computed: `"12345":[0,1,2],` per bucket.
Status check_assignment_estimate(int64_t buckets, int64_t replicas) {
  const auto max_buckets = [](int64_t factor) { return int64_t{kMaxDocumentBytes} / (10 + 2 * factor); };
  if (buckets <= max_buckets(replicas)) return {};
  return make_error(
      buckets <= max_buckets(1) ? ErrorCode::kInvalidReplicationFactor : ErrorCode::kBucketMaxNum,
      "the assignment of {} buckets with replication factor {} exceeds the metadata node limit of {} bytes; "
      "use fewer buckets or replicas",
      buckets, replicas, kMaxDocumentBytes);
}

Status check_auto_partitioning(const model::TableDescriptor& table, const model::AutoPartitionOptions& now,
                               const model::AutoPartitionOptions* before, int32_t max_partitions) {
  const bool starts = before == nullptr || (now.enabled && !before->enabled);
  if ((starts || now.num_precreate != before->num_precreate) && now.num_precreate > max_partitions &&
      table.properties.contains(model::kAutoPartitionNumPrecreateKey)) {
    return make_error(ErrorCode::kInvalidConfig, "'{}' is {}, the limit is {} (max.partition.num)",
                      model::kAutoPartitionNumPrecreateKey, now.num_precreate, max_partitions);
  }
  if (starts && now.enabled && now.key && !model::contains(table.partition_keys, *now.key)) {
    return make_error(ErrorCode::kInvalidTable,
                      "'{}' names '{}', which is not a partition key; valid values: {}",
                      model::kAutoPartitionKeyKey, *now.key, model::print_names(table.partition_keys));
  }
  return {};
}

// Removes one UTF-8 sequence of at most three bytes from `text`. Returns 0 for anything else.
uint32_t take_bmp_character(std::string_view& text) {
  const auto [code, size] = first_character(text);
  text.remove_prefix(size);
  return size <= 3 ? code : 0;
}

}  // namespace

Status check_document_size(ErrorCode code, std::string_view what, size_t bytes, size_t previous_bytes) {
  if (bytes <= std::max(kMaxDocumentBytes, previous_bytes)) return {};
  return make_error(code, "{} takes {} bytes as JSON, the limit is {}; make it smaller", what, bytes,
                    kMaxDocumentBytes);
}

Status check_database_directory(std::string_view name) {
  namespace local = model::local_paths;
  // The other entries have a dot, which no database name has.
  if (name != local::kRecoveryPointCheckpoint && name != local::kHighWatermarkCheckpoint &&
      name != local::kRemoteLogIndexCache) {
    return {};
  }
  return make_error(ErrorCode::kInvalidDatabase,
                    "database name {} is reserved for an entry of the data directory; use another name",
                    name);
}

Status check_database_limits(std::string_view name, const model::DatabaseRegistration& database,
                             const model::DatabaseRegistration* previous) {
  return check_round_trip(ErrorCode::kInvalidDatabase, fmt::format("the descriptor of database {}", name),
                          database.descriptor, previous == nullptr ? nullptr : &previous->descriptor);
}

Status check_table_limits(const model::TablePath& path, const model::TableDescriptor& table,
                          const model::TableDescriptor* previous, int32_t max_partitions) {
  const auto options = STROM_TRY(model::TableOptions::parse(table.properties));
  if (previous == nullptr) {
    STROM_TRY(check_partition_key_list(table.partition_keys));
    STROM_TRY(check_field_ids(table.schema));
    STROM_TRY(
        check_assignment_estimate(table.bucket_count().value_or(1), options.replication_factor.value_or(1)));
    STROM_TRY(check_auto_partitioning(table, options.auto_partition, nullptr, max_partitions));
  } else {
    const auto before = STROM_TRY(model::TableOptions::parse(previous->properties));
    if (table.bucket_count() != previous->bucket_count() ||
        options.replication_factor > before.replication_factor) {
      STROM_TRY(check_assignment_estimate(table.bucket_count().value_or(1),
                                          options.replication_factor.value_or(1)));
    }
    STROM_TRY(check_auto_partitioning(table, options.auto_partition, &before.auto_partition, max_partitions));
  }
  STROM_TRY(check_binary_width(table, previous));
  return check_round_trip(ErrorCode::kInvalidTable, fmt::format("the descriptor of table {}", path), table,
                          previous);
}

Status check_field_ids(const model::Schema& schema) {
  if (schema.highest_field_id() <= kMaxFieldId) return {};
  return make_error(ErrorCode::kInvalidTable, "the schema's highest field ID is {}, the limit is {}",
                    schema.highest_field_id(), kMaxFieldId);
}

Status check_partition_directory(std::string_view name, model::PartitionId id) {
  const size_t limit = kMaxFileNameBytes - fmt::format("-p{}", id).size();
  if (name.size() <= limit) return {};
  return make_error(ErrorCode::kPartitionSpecInvalid,
                    "partition name {} has {} characters, the limit is {} because it becomes a directory "
                    "name; use shorter values",
                    name, name.size(), limit);
}

bool has_only_znode_characters(std::string_view text) {
  while (!text.empty()) {
    const uint32_t c = take_bmp_character(text);
    if (c < 0x20 || (c >= 0x7F && c <= 0x9F) || (c >= 0xD800 && c <= 0xF8FF) || c >= 0xFFF0) return false;
  }
  return true;
}

}  // namespace strom::coordinator
