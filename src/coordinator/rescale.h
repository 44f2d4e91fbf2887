// Rescaling: another bucket count for the partitions that a table gets from now on. Existing partitions keep
// theirs. Lives on: the coordinator's loop. Written down in docs/guides/tables.md and decision 30.
//
// A client that sends no routing bucket count hashes keys with the table's count. The first rescale of a
// table with a bucket key therefore has two steps: all leaders learn to refuse such clients, and then the
// count changes.
//
// A Kafka topic has no bucket key and no partitions. It gets more buckets in one step, and no row moves.
#pragma once

#include <string>

#include "async/task.h"
#include "coordinator/plan.h"

namespace strom::coordinator {

class Coordinator;
class Lake;

// One step of `event.rescale`. Pure.
Result<Plan> plan_rescale(const State& state, const Settings& settings, const TableState& table,
                          const AlterTable& event, Timestamp now);

// Whether a table, which may be rescaled, can get these options. Pure.
Status check_options_after_rescale(const TableState& table, const model::TableOptions& options);

// Engines pass `bucket.num` on as a custom property, which would change nothing. Pure.
Status check_bucket_count_property(const TableState& table, const model::Properties& set);

// All steps. Both references outlive the task.
async::Task<Status> submit_rescale(Coordinator& coordinator, Lake& lake, AlterTable event,
                                   std::string client);

}  // namespace strom::coordinator
