// A Kafka topic is a log table with fixed columns, whose batches are stored in Kafka's format. This file has
// its names, its schema and the writer IDs of its producers. Values only, any thread.
// Format: docs/formats/kafka.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "model/ids.h"
#include "model/table_descriptor.h"
#include "model/table_path.h"
#include "model/topic_options.h"

namespace strom::model {

// The schema ID of a stored Kafka batch. No table has a schema with this ID.
inline constexpr SchemaId kKafkaSchema{0};
inline constexpr size_t kMaxTopicNameLength = 249;

// kInvalidTable, with the rule that is broken.
Status validate_topic_name(std::string_view topic);
// Returns the name of a valid topic's table. Names that differ only in '.' and '_' may share one.
std::string topic_table_name(std::string_view topic);

// The columns key, value, timestamp and headers.
const Schema& topic_schema();
// Describes a new topic with the cluster's default bucket count and replication factor.
TableDescriptor topic_descriptor(std::string_view topic);
// Checks that a table with kKafkaTopicKey has the name and the layout of that topic. kInvalidTable.
Status validate_topic_table(std::string_view table_name, const TableDescriptor& descriptor);

// Returns whether a table property is one that needs the feature kafka-timestamps.
inline bool is_timestamp_option(std::string_view key) {
  return key.starts_with("table.kafka.message.timestamp.");
}

// This custom property marks a topic that was created on first use, has a name that a table could have, and
// has never had a record. Such a topic yields its name to that table.
inline constexpr std::string_view kProvisionalTopicKey = "kafka.provisional";
// Returns the table that Kafka clients could read under a topic's name, which need not exist.
std::optional<TablePath> table_named_like(std::string_view topic);

// An idempotent Kafka producer. Its writer ID is 2^62 + id * 2^15 + epoch.
struct Producer {
  static constexpr int64_t kMaxId = (int64_t{1} << 47) - 1;
  // IDs are at least this multiple of the time at which they were reserved, in milliseconds.
  static constexpr int64_t kIdsPerMillisecond = 32;
  static constexpr int64_t kFirstWriter = int64_t{1} << 62;

  int64_t id = 0;     // 0 to kMaxId
  int16_t epoch = 0;  // not negative

  static constexpr bool is_producer(WriterId writer) { return writer.value >= kFirstWriter; }
  static constexpr Producer of(WriterId writer) {
    return {(writer.value - kFirstWriter) >> 15, static_cast<int16_t>(writer.value & INT16_MAX)};
  }
  constexpr WriterId writer() const { return WriterId(kFirstWriter + (id << 15) + epoch); }
  friend constexpr bool operator==(const Producer&, const Producer&) = default;
};

}  // namespace strom::model
