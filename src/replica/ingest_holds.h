// IngestHolds: the offsets from which ingest pipelines still need the logs of topics. A value; each shard has
// a copy. Fluss has no counterpart.
#pragma once

#include <algorithm>
#include <map>

#include "model/table_bucket.h"

namespace strom::replica {

struct IngestHolds {
  bool known = true;  // false until a server has read the pipelines' checkpoints
  std::map<model::TableBucket, model::Offset> offsets = {};

  void add(const model::TableBucket& bucket, model::Offset offset) {
    model::Offset& held = offsets.try_emplace(bucket, offset).first->second;
    held = std::min(held, offset);
  }
  model::Offset needed_from(const model::TableBucket& bucket) const {
    const auto found = offsets.find(bucket);
    return found != offsets.end() ? found->second : model::Offset(known ? INT64_MAX : 0);
  }
};

}  // namespace strom::replica
