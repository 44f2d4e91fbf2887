// The driver of a database pipeline. It alternates between a page of a copy, a step of a pass and a batch of
// the stream. Lives on: the worker's loop. Rationale: docs/decisions/0071-ingest-worker.md.
#pragma once

#include "ingest/excluded_tables.h"
#include "ingest/worker.h"

namespace strom::ingest::database {

// Runs the pipeline once, from the stored checkpoint until an error or the worker's stop. See Worker::Driver.
async::Task<Status> run_tables(Worker& worker, Source& source, ExcludedTables& excluded);

}  // namespace strom::ingest::database
