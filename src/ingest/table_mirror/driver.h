// The pipelines that mirror tables of Fluss, of another Strom or of this cluster. Lives on: the worker's
// loop. Usage: docs/reference/mirroring.md. Rationale: docs/decisions/0112-mirrored-tables.md. Fluss has no
// counterpart.
#pragma once

#include "ingest/worker.h"

namespace strom::ingest::table_mirror {

// Plans each selected table, and changes nothing on either side.
async::Task<Result<model::IngestJobResult>> check_tables(Worker& worker);
// This is a Worker::Driver.
async::Task<Status> run_tables(Worker& worker);

}  // namespace strom::ingest::table_mirror
