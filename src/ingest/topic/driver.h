// The jobs of a pipeline that turns topics into typed tables. Lives on: the worker's loop. Usage:
// docs/reference/ingest.md. Fluss has no counterpart.
#pragma once

#include "ingest/worker.h"

namespace strom::ingest::topic {

// Checks the settings, the source, the registry and the existing tables, and changes nothing.
async::Task<Result<model::IngestJobResult>> check_topics(Worker& worker);
// A Worker::Driver.
async::Task<Status> run_topics(Worker& worker);

}  // namespace strom::ingest::topic
