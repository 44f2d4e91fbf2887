// The entry points of a mirror of topics. Lives on: the worker's loop. Usage: docs/reference/mirroring.md.
// Rationale: decision 110.
#pragma once

#include "ingest/worker.h"

namespace strom::ingest::mirror {

// Plans each topic, and lists what would not carry over. It changes nothing on either side.
async::Task<Result<model::IngestJobResult>> check_topics(Worker& worker);
// A Worker::Driver. It outlasts an unreachable source.
async::Task<Status> run_topics(Worker& worker);

}  // namespace strom::ingest::mirror
