// The entry points of a mirror of topics. Lives on: the worker's loop. Usage: docs/reference/mirroring.md.
// Rationale: decision 110.
#pragma once

#include "ingest/topic_mirror/source_admin.h"
#include "ingest/topic_mirror/source_fetcher.h"
#include "ingest/worker.h"

namespace strom::ingest::topic_mirror {

// Plans each topic, and lists what would not carry over. It changes nothing on either side.
async::Task<Result<model::IngestJobResult>> check_topics(Worker& worker);

// These connect to the source, and may block.
struct SourceClients {
  std::function<Result<std::unique_ptr<SourceAdmin>>()> open_admin;
  std::function<Result<std::unique_ptr<SourceFetcher>>(SourceFetcher::Pace)> open_fetcher;
};
// The password is read for each connection, so its file can be replaced while the pipeline runs.
SourceClients kafka_clients(const Worker& worker);
// Works as a Worker::Driver, and outlasts an unreachable source.
async::Task<Status> run_topics(Worker& worker, SourceClients clients);

}  // namespace strom::ingest::topic_mirror
