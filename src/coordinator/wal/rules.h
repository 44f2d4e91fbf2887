// The coordinator's rules for diskless buckets, which any server can lead. Their leaders fence each other in
// object storage, so no decision here can lose a row. Pure. Rationale:
// docs/decisions/0075-diskless-tables.md. Fluss has no counterpart.
#pragma once

#include "coordinator/plan.h"

namespace strom::coordinator {

bool is_diskless(const model::Properties& properties);
inline bool is_diskless(const TableState& table) { return is_diskless(table.registration.properties); }

// Fails with kInvalidConfig if the options contradict table.storage.
Status check_storage_options(const model::TableOptions& options);

// Returns the state of a bucket that `server` alone holds and leads, in a new epoch.
LeaderAndIsr hand_to(const BucketState& bucket, ServerId server, CoordinatorEpoch epoch);

// Whether the bucket is diskless and its leader has not recovered it yet. Former leaders keep their caches
// until then, since the store may turn out to have lost rows.
inline bool awaits_recovery(const TableState& table, const LeaderAndIsr& state) {
  return state.wal.last_epoch() < state.leader_epoch && is_diskless(table);
}

// Adds to `plan` that the remote log of a diskless bucket has reached `end`.
void consolidate_tail(const BucketPlace& place, const TableBucket& bucket, model::Offset end, Plan& plan);

Plan plan_attach_spans(const State& state, const AttachSpans& event);
// Whether the event would move the bucket.
bool returns_home(const State& state, const BucketPlace& place, const TableBucket& bucket,
                  const ReturnBuckets& event);

}  // namespace strom::coordinator
