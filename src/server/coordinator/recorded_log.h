// RecordedLog: the offsets that a bucket is known to have committed, from its replicas' inventory records.
// An election that accepts a loss is measured against it. Lives on: the home shard. Records:
// docs/formats/nodes.md.
#pragma once

#include <optional>

#include "async/task.h"
#include "coordinator/ports.h"
#include "coordinator/state.h"
#include "metastore/metastore.h"

namespace strom::server {

struct RecordedLog {
  model::Offset start{0};
  model::Offset end{0};
  bool is_exact = false;  // no row was acknowledged past `end`
};

// Nothing if no replica has a record.
async::Task<Result<std::optional<RecordedLog>>> read_recorded_log(metastore::Metastore& store,
                                                                  model::TableBucket bucket,
                                                                  coordinator::BucketState state);

// See coordinator::Salvage::ReadRecords.
async::Task<Result<coordinator::LogEnds>> read_recorded_ends(metastore::Metastore& store,
                                                             model::ServerId server);

}  // namespace strom::server
