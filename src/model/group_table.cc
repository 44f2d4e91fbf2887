#include "model/group_table.h"

#include "model/table_options.h"

namespace strom::model {

namespace {

DataType group_membership_type() {
  const DataType text = DataType::string();
  const DataType protocol = DataType::row({{"name", text}, {"metadata", DataType::bytes()}});
  const DataType member = DataType::row({{"member_id", text},
                                         {"instance_id", text},
                                         {"client_id", text},
                                         {"client_host", text},
                                         {"session_timeout_ms", DataType::big_int()},
                                         {"rebalance_timeout_ms", DataType::big_int()},
                                         {"protocols", DataType::array(protocol)},
                                         {"assignment", DataType::bytes()}});
  return DataType::row({{"state", text},
                        {"generation", DataType::integer()},
                        {"protocol_type", text},
                        {"protocol", text},
                        {"leader", text},
                        {"members", DataType::array(member)}});
}

}  // namespace

const TablePath& group_table_path() {
  static const TablePath path{std::string(kSystemDatabase), "consumer_groups"};
  return path;
}

TableDescriptor group_table_descriptor(int32_t bucket_count) {
  SchemaBuilder schema;
  schema.column("group_id", DataType::string())
      .column("table_id", DataType::big_int())
      .column("partition_id", DataType::big_int())
      .column("bucket_id", DataType::integer())
      .column("updated", DataType::timestamp_ltz(3))
      .column("committed_offset", DataType::big_int())
      .column("leader_epoch", DataType::integer())
      .column("metadata", DataType::bytes())
      .column("membership", group_membership_type())
      .primary_key({"group_id", "table_id", "partition_id", "bucket_id"});
  TableDescriptor table{.schema = schema.build().value(),
                        .comment = "Offsets and members of consumer groups. Written only by the servers.",
                        .distribution = Distribution{bucket_count, {"group_id"}}};
  // The changelog serves only replication and recovery, so it is kept in the cheapest form.
  table.properties.set(kLogFormatKey, to_string(LogFormat::kCompacted));
  table.properties.set(kChangelogImageKey, to_string(ChangelogImage::kWal));
  table.properties.set(kLogTtlKey, "1 d");
  return table;
}

}  // namespace strom::model
