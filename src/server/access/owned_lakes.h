// Finds the lake directories that a token may cover. They are named after tables, so one may hold the files
// of a dropped table, of another table or of another cluster. Any shard. Written down in
// docs/reference/security.md.
#pragma once

#include "server/access/token_scope.h"
#include "server/core/context.h"

namespace strom::server {

struct OwnedLakes {
  std::vector<std::string> granted;  // These are the directories of granted tables and databases.
  // These are the tables of granted databases whose directories hold other lake tables too.
  std::vector<std::string> itemized;
  std::optional<std::vector<std::string>> dropped{std::in_place};  // See ReadableData::dropped.
};

// The arguments outlive the task.
async::Task<Result<OwnedLakes>> owned_lakes(const Services& services, const ReadableData& data,
                                            const StorageLayout& layout);

}  // namespace strom::server
