// Error codes for clients that recover only from some of the retriable ones. The messages stay. Pure.
// The decision record on error codes lists what each client does with a code.
#pragma once

#include <string_view>
#include <vector>

#include "base/result.h"
#include "rpc/context.h"
#include "rpc/identity.h"

namespace strom::server {

enum class ClientKind {
  kOldJava,  // before 1.0.0
  kRust,     // and Python, which wraps it
  kOther,
};

// `buckets` are those of a write or lookup. All Java versions send the same name and version in the
// handshake, but only 1.0.0 and later send the routing bucket count.
template <class Bucket>
ClientKind client_kind(const rpc::RequestContext& context, const std::vector<Bucket>& buckets) {
  const std::string_view software = context.connection->client_software;
  if (software == "fluss-rust") return ClientKind::kRust;
  const bool is_old = !buckets.empty() && !buckets.front().routing_bucket_count;
  return software == "fluss" && is_old ? ClientKind::kOldJava : ClientKind::kOther;
}

inline bool is_strom_client(const rpc::ConnectionInfo& connection) {
  const std::string_view software = connection.client_software;
  return software == "strom" || software == rpc::kMemberSoftware;
}

// Whether the client is known to choose the partition and bucket of each row as Java does, and to create
// missing partitions.
inline bool routes_like_java(const rpc::ConnectionInfo& connection) {
  return is_strom_client(connection) || connection.client_software == rpc::kFlussSoftware;
}

// A bucket's error in a write. Clients that do not know DISK_WRITE_LOCKED would fail the write, so they get
// STORAGE_EXCEPTION.
Error error_for_writer(Error error, ClientKind client);

// A bucket's error in a lookup. For a dropped partition, a client that can refresh its ID is told to: it then
// finds no row, or the recreated partition. Old Java clients would retry forever.
Error error_for_lookup(Error error, ClientKind client);

// A bucket's error in a client's fetch. Scanners end at any code outside a fixed list, so a temporary error
// gets a code from that list. Corruption and invalid requests keep theirs.
Error error_for_scanner(Error error);

}  // namespace strom::server
