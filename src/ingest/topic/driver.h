// The jobs of a pipeline that turns topics into typed tables. Lives on: the worker's loop. Usage:
// docs/reference/ingest.md. Fluss has no counterpart.
#pragma once

#include "ingest/topic/topic_source.h"

namespace strom::ingest::topic {

// Checks the settings, the source, the registry and the existing tables, and changes nothing.
async::Task<Result<model::IngestJobResult>> check_topics(Worker& worker);
// Works as a Worker::Driver. Without a `source`, it opens the one that the pipeline names.
async::Task<Status> run_topics(Worker& worker, std::unique_ptr<TopicSource> source = nullptr);

}  // namespace strom::ingest::topic
