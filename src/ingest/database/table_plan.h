// The plan of a database pipeline: what becomes of each table, and whether its target can start. Lives on:
// the worker's loop. Usage: docs/reference/ingest.md.
#pragma once

#include "ingest/database/check.h"
#include "ingest/worker.h"

namespace strom::ingest::database {

// Returns the tables and their plan, and all problems at once as its `error`. It changes nothing. The
// problems of tables that the checkpoint has are in the pipeline's status, and do not prevent a change.
async::Task<Result<model::IngestJobResult>> plan_tables(Worker& worker, CheckedSource source);

}  // namespace strom::ingest::database
