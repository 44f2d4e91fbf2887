// StaleWrites: chooses the error for a write to a dropped partition. Only UNKNOWN_TABLE_OR_BUCKET makes a
// client look up the ID of a recreated partition, and only PARTITION_NOT_EXISTS makes it give up.
// Lives on: one shard. Rationale: the decision record on error codes.
#pragma once

#include <set>
#include <utility>

#include "base/result.h"
#include "server/core/client_errors.h"
#include "server/core/metadata_cache.h"

namespace strom::server {

class StaleWrites {
 public:
  struct Write {
    model::TableBucket bucket;
    model::WriterId writer = model::kNoWriter;
    model::BatchSequence sequence = model::kNoSequence;
    ClientKind client = ClientKind::kOther;
  };

  // `error` is why the write's replica was not found. It is returned unchanged unless the partition was
  // dropped.
  Error error_for(const Write& write, Error error, const MetadataCache& metadata);

 private:
  bool could_lose_rows(const Write& write);

  std::set<std::pair<model::WriterId, model::TableBucket>> refused_;  // writers whose first batch was refused
};

}  // namespace strom::server
