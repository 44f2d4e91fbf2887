#include "model/transaction_table.h"

#include "model/table_options.h"

namespace strom::model {

const TablePath& transaction_table_path() {
  static const TablePath path{std::string(kSystemDatabase), "transactions"};
  return path;
}

TableDescriptor transaction_table_descriptor(int32_t bucket_count, Millis id_retention) {
  const DataType bucket =
      DataType::row({{"table_id", DataType::big_int()}, {"bucket_id", DataType::integer()}});
  SchemaBuilder schema;
  schema.column("transactional_id", DataType::string())
      .column("state", DataType::string())
      .column("producer_id", DataType::big_int())
      .column("producer_epoch", DataType::integer())
      .column("previous_producer_id", DataType::big_int())
      .column("previous_producer_epoch", DataType::integer())
      .column("marker_producer_id", DataType::big_int())
      .column("marker_producer_epoch", DataType::integer())
      .column("transaction_number", DataType::big_int())
      .column("loss_epoch", DataType::integer())
      .column("timeout_ms", DataType::big_int())
      .column("started", DataType::timestamp_ltz(3))
      .column("finished", DataType::timestamp_ltz(3))
      .column("buckets", DataType::array(bucket))
      .column("group_ids", DataType::array(DataType::string()))
      .primary_key({"transactional_id"});
  TableDescriptor table{.schema = schema.build().value(),
                        .comment = "Transactional IDs of Kafka producers. Written only by the servers.",
                        .distribution = Distribution{bucket_count, {"transactional_id"}}};
  // The changelog serves only replication and recovery, so it is kept in the cheapest form.
  table.properties.set(kLogFormatKey, to_string(LogFormat::kCompacted));
  table.properties.set(kChangelogImageKey, to_string(ChangelogImage::kWal));
  table.properties.set(kLogTtlKey, "1 d");
  table.properties.set(kKvTtlKey, fmt::format("{} ms", id_retention.count()));
  table.properties.set(kKvTtlTimeColumnKey, "finished");
  return table;
}

}  // namespace strom::model
