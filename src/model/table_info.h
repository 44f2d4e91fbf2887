// TableInfo: everything about one table at one schema, resolved: what servers pass around once a table
// exists. Values only, any thread. Upstream counterpart: metadata/TableInfo.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "model/ids.h"
#include "model/properties.h"
#include "model/registration.h"
#include "model/schema.h"
#include "model/table_descriptor.h"
#include "model/table_options.h"
#include "model/table_path.h"

namespace strom::model {

struct TableInfo {
  TablePath path;
  TableId table_id{};
  SchemaId schema_id{};
  Schema schema;  // with number schema_id
  std::optional<std::string> comment;
  std::vector<std::string> partition_keys;
  std::vector<std::string> bucket_keys;
  int32_t bucket_count = 1;  // of the table, or of its next partition
  Properties properties;
  TableOptions options;  // typed view of `properties`
  Properties custom_properties;
  std::optional<std::string> remote_data_dir;
  Timestamp created = kNoTimestamp;
  Timestamp modified = kNoTimestamp;
  int64_t bucket_count_epoch = 0;
  std::optional<int32_t> initial_bucket_count = std::nullopt;  // only if read from the metadata store
  // TableRegistration describes these three.
  bool enforces_ttl = false;
  Timestamp purged = kNoTimestamp;
  Refill refill = {};

  // Takes the refill and the start offsets of a later description, and returns whether the refill has
  // changed.
  bool adopt_refill(const TableInfo& later);

  bool has_primary_key() const { return schema.has_primary_key(); }
  bool has_bucket_key() const { return !bucket_keys.empty(); }
  bool is_partitioned() const { return !partition_keys.empty(); }
  bool is_topic() const { return !options.topic.name.empty(); }
  bool is_diskless() const { return options.storage == TableStorage::kObject; }
  bool is_auto_partitioned() const { return is_partitioned() && options.auto_partition.enabled; }
  // Whether log segments expire by their age.
  bool has_log_ttl() const {
    return options.topic.deletes && options.log_ttl > Millis(0) && options.log_local_ttl != Millis(0);
  }
  // Whether records can outlive that TTL indefinitely. Topics and diskless tables always close their
  // segments.
  bool keeps_overdue_records() const {
    return has_log_ttl() && !enforces_ttl && !is_topic() && !is_diskless();
  }
  // Whether a partition may have another bucket count than the table.
  bool is_rescaled() const { return bucket_count_epoch > 0; }
  // Of a table that was read from the metadata store.
  int32_t bucket_count_of(const PartitionRegistration& partition) const {
    return partition.bucket_count.value_or(initial_bucket_count.value_or(bucket_count));
  }

  // What a client that asks for the table gets.
  TableDescriptor descriptor() const;
};

// kInvalidConfig when a stored property can't be read.
Result<TableInfo> make_table_info(TablePath path, const TableRegistration& registration, SchemaInfo schema);

}  // namespace strom::model
