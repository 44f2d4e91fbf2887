// Keeps clients from reading a table with an outdated idea of its layout. A Fluss client's fetch names
// columns by position and carries no schema ID, so the age of its connection is the only evidence. Strom's
// client sends its schema ID and needs none of this. Described in docs/guides/tables.md.
#pragma once

#include <map>
#include <optional>

#include "rpc/context.h"
#include "rpc/messages/fetch_log.h"
#include "server/core/context.h"

namespace strom::server {

// What is known about the schema in which a client reads.
struct FetchOrigin {
  async::Instant connected{0};
  std::optional<model::SchemaId> schema = std::nullopt;
};

// kInvalidColumnProjection if the table's layout has changed since the client connected. Call it on the
// bucket's shard, before each read.
Status check_reader_layout(const MetadataCache& metadata, model::TableId table, const FetchOrigin& origin);

// Clients learn a new schema from the metadata store, possibly before this server does. So the first fetch of
// a new connection compares the two, for tables that allow layout changes. Lives on: the connection's shard.
class LayoutVerifier {
 public:
  explicit LayoutVerifier(const Services& services) : services_(services) {}

  bool is_due(const rpc::RequestContext& context, const rpc::FetchLogRequest& request) const;
  // kLeaderNotAvailable, which clients retry, while this server's layout of a table is outdated.
  async::Task<Status> verify(const rpc::RequestContext& context, const rpc::FetchLogRequest& request);

 private:
  // Null unless the table must be verified.
  const MetadataCache::Table* unverified(async::Instant connected,
                                         const rpc::FetchLogRequest::Table& table) const;

  const Services& services_;
  std::map<model::TableId, async::Instant> verified_;  // when the last successful comparison began
};

}  // namespace strom::server
