// RepeatableWrite: the identity of a write that another process may repeat without storing a row twice. Pure.
// Written down in docs/decisions/0066-http-writes.md. The derived values are stored in logs, so a retry
// across an upgrade depends on their staying the same.
#pragma once

#include <string>
#include <string_view>

#include "model/ids.h"

namespace strom::client {

struct RepeatableWrite {
  // All writers of a table with this identity must take the same rows in the same order.
  std::string identity;
  // Set this if the choice of rows depends on the schema. A repetition under another schema then fails.
  bool pin_schema = false;

  // Returns the identity of the rows of one partition, whose name is empty if the table has none.
  RepeatableWrite of_partition(std::string_view partition) const;
  // Returns the bucket of all rows that have no bucket key.
  model::BucketId bucket(int32_t bucket_count) const;
  // Returns the writer ID of a bucket's batch number `ordinal`.
  model::WriterId writer(model::BatchSequence ordinal) const;
  // Returns the sequence of a batch with 1 to 65,535 rows.
  model::BatchSequence fingerprint(int32_t rows, model::SchemaId schema) const;
};

}  // namespace strom::client
