// The jobs of `strom-lake ingest-*`, for every kind of source. Each lives on the worker's loop, and
// only run_pipeline() has heartbeats.
#pragma once

#include "ingest/worker.h"

namespace strom::ingest {

// Checks the source and lists its tables, without changing anything.
async::Task<Result<model::IngestJobResult>> check_pipeline(Worker& worker);
// Removes what the pipeline left in its source.
async::Task<Result<model::IngestJobResult>> drop_pipeline(Worker& worker);
// Reports the tables of a paused database pipeline from its checkpoint, and calls Source::unblock_writes().
async::Task<Result<model::IngestJobResult>> tend_paused_pipeline(Worker& worker);
// The Worker::Driver of the pipeline's source.
async::Task<Status> run_pipeline(Worker& worker);

}  // namespace strom::ingest
