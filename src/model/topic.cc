#include "model/topic.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/display_text.h"
#include "model/table_options.h"
#include "model/table_path.h"

namespace strom::model {
namespace {

bool is_topic_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '-' ||
         c == '.';
}

}  // namespace

Status validate_topic_name(std::string_view topic) {
  if (!topic.empty() && topic.size() <= kMaxTopicNameLength && topic != "." && topic != ".." &&
      std::ranges::all_of(topic, is_topic_character)) {
    return {};
  }
  return make_error(ErrorCode::kInvalidTable,
                    "invalid topic name '{}': expected 1 to {} ASCII letters, digits, '.', '_' or '-', and "
                    "neither '.' nor '..'",
                    excerpt(topic), kMaxTopicNameLength);
}

std::string topic_table_name(std::string_view topic) {
  std::string name(topic);
  std::ranges::replace(name, '.', '_');
  if (name.size() <= kMaxNameLength && !name.starts_with(kReservedNamePrefix)) return name;
  constexpr size_t kHashLength = 9;
  const std::string_view stem =
      std::string_view(name).substr(std::min(name.find_first_not_of('_'), name.size()));
  return fmt::format("{}_{:08x}", stem.substr(0, kMaxNameLength - kHashLength), crc32c(as_bytes(topic)));
}

std::optional<TablePath> table_named_like(std::string_view topic) {
  // The server's own tables are no topics.
  if (!topic.contains('.') || topic.starts_with(kReservedNamePrefix)) return std::nullopt;
  Result<TablePath> path = TablePath::parse(topic);
  return path.ok() ? std::optional(*std::move(path)) : std::nullopt;
}

const Schema& topic_schema() {
  static const Schema schema =
      SchemaBuilder()
          .column("key", DataType::bytes())
          .column("value", DataType::bytes())
          .column("timestamp", DataType::timestamp_ltz(3))
          .column("headers",
                  DataType::array(DataType::row({{"key", DataType::string()}, {"value", DataType::bytes()}})))
          .build()
          .value();
  return schema;
}

TableDescriptor topic_descriptor(std::string_view topic) {
  TableDescriptor descriptor{.schema = topic_schema()};
  descriptor.properties.set(kKafkaTopicKey, topic);
  return descriptor;
}

Status validate_topic_table(std::string_view table_name, const TableDescriptor& descriptor) {
  const std::string* topic = descriptor.properties.find(kKafkaTopicKey);
  if (topic == nullptr) return {};
  STROM_TRY(validate_topic_name(*topic));
  if (const std::string expected = topic_table_name(*topic); expected != table_name) {
    return make_error(ErrorCode::kInvalidTable, "the table of topic {} must be named {}, found {}", *topic,
                      expected, table_name);
  }
  const TableOptions options = STROM_TRY(TableOptions::parse(descriptor.properties));
  if (descriptor.schema == topic_schema() && !descriptor.is_partitioned() &&
      descriptor.bucket_keys().empty() && options.log_format == LogFormat::kArrow) {
    return {};
  }
  return make_error(ErrorCode::kInvalidTable,
                    "a table with '{}' needs the columns {}, the ARROW log format, and no primary, partition "
                    "or bucket key; create the topic with a Kafka client",
                    kKafkaTopicKey, topic_schema().row_type());
}

}  // namespace strom::model
