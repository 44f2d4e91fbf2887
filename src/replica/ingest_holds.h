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
  // Where the logs begin in the sources of mirrored topics. The highest offset holds nothing back.
  std::map<model::TableBucket, model::Offset> source_starts = {};

  void add(const model::TableBucket& bucket, model::Offset offset) {
    model::Offset& held = offsets.try_emplace(bucket, offset).first->second;
    held = std::min(held, offset);
  }
  model::Offset needed_from(const model::TableBucket& bucket) const {
    const auto found = offsets.find(bucket);
    return found != offsets.end() ? found->second : model::Offset(known ? INT64_MAX : 0);
  }
  // A mirrored bucket keeps everything until its pipeline has said where the source begins.
  model::Offset source_start(const model::TableBucket& bucket) const {
    const auto found = source_starts.find(bucket);
    return found != source_starts.end() ? found->second : model::Offset(0);
  }
};

}  // namespace strom::replica
