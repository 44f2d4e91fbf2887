// WalTerm: how far the write-ahead log has taken the log of a diskless leader. Values.
//     span.start        committed         sent            log end
//         | - durable ---- | - in flight - | - unsent ------ |
#pragma once

#include "async/event_loop.h"
#include "model/wal_tail.h"

namespace strom::remote::wal {
struct Chunk;
struct Entry;
}  // namespace strom::remote::wal

namespace strom::replica {

class WalPort;
struct WalLoad;

struct WalTerm {
  model::WalSpan span;
  model::Offset sent;
  model::Offset committed;
  // Remote storage has this schema, and all schemas that existed when the log ended at `schemas_checked`.
  model::SchemaId schema;
  model::Offset schemas_checked{0};
  // No write is accepted before the remote log reaches this offset, because a successor would stop short of
  // it.
  model::Offset upload_first{0};
  bool awaits_schema = false;
  uint64_t counted_bytes = 0;  // of log::LogCounters::appended_bytes
  uint64_t unsent_bytes = 0;
  uint64_t uncommitted_bytes = 0;
  async::Instant waiting_since = {};
};

}  // namespace strom::replica
