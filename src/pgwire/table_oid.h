// The OID of a table, in the catalog and as the origin of a result's column. Pure; any thread.
#pragma once

#include "model/ids.h"
#include "pgwire/types.h"

namespace strom::pgwire {

inline constexpr Oid kFirstTableOid = 16'384;
inline constexpr Oid kFirstHashedOid = 1U << 30U;  // From here on, OIDs are hashes of names.

// The table's primary key has the next one.
constexpr Oid oid_of_table(model::TableId id) {
  constexpr uint64_t kTableOids = (kFirstHashedOid - kFirstTableOid) / 2;
  return kFirstTableOid + (2 * static_cast<Oid>(static_cast<uint64_t>(id.value) % kTableOids));
}

}  // namespace strom::pgwire
