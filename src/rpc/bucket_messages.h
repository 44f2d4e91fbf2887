// Reads and writes the fields table_id, partition_id and bucket_id of any message. Pure; any thread.
#pragma once

#include "model/table_bucket.h"

namespace strom::rpc {

template <class Message>
std::optional<model::PartitionId> partition_id(const Message& message) {
  if (!message.has_partition_id()) return std::nullopt;
  return model::PartitionId(message.partition_id());
}
template <class Message>
model::TableBucket table_bucket(model::TableId table, const Message& message) {
  return {table, partition_id(message), model::BucketId(message.bucket_id())};
}
template <class Message>
model::TableBucket table_bucket(const Message& message) {
  return table_bucket(model::TableId(message.table_id()), message);
}

// Omits the table, which an enclosing message names.
template <class Message>
void set_bucket(Message& message, const model::TableBucket& bucket) {
  if (bucket.partition) message.set_partition_id(bucket.partition->value);
  message.set_bucket_id(bucket.bucket.value);
}
template <class Message>
void set_table_bucket(Message& message, const model::TableBucket& bucket) {
  message.set_table_id(bucket.table.value);
  set_bucket(message, bucket);
}

// Returns the last entry if it belongs to `table`, or else a new one, so that consecutive buckets share it.
template <class Tables>
auto& table_entry(Tables& tables, model::TableId table) {
  if (tables.empty() || tables.rbegin()->table_id() != table.value) tables.Add()->set_table_id(table.value);
  return *tables.rbegin();
}

}  // namespace strom::rpc
