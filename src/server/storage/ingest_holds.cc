#include "server/storage/ingest_holds.h"

#include "base/logging.h"
#include "model/pipeline.h"

namespace strom::server {

using async::Task;
using replica::IngestHolds;

namespace {

constexpr async::Duration kLongestIngestHoldsInterval = std::chrono::seconds(10);
constexpr async::Duration kFirstTopicCheckInterval = std::chrono::seconds(1);

Task<bool> hosts_topics(const Services& services) {
  const auto has_topic = [](TabletShard& tablet) {
    return tablet.replicas.index().has(replica::ReplicaKind::kTopic);
  };
  for (size_t shard = 0; shard < services.tablet_shards(); ++shard) {
    if (co_await services.tablet(shard, has_topic, false)) co_return true;
  }
  co_return false;
}

// A pipeline that is gone or unreadable counts as a reader, whose offsets hold back more.
Task<Result<bool>> is_mirror_pipeline(metastore::Metastore& store, std::string name) {
  const auto node = STROM_CO_TRY(co_await store.get(fmt::format("{}/{}", model::kPipelinesNode, name)));
  if (!node) co_return false;
  const auto pipeline = model::Pipeline::parse_json(as_text(node->data));
  co_return pipeline.ok() && pipeline->mirrors();
}

Task<Result<IngestHolds>> read_ingest_holds(metastore::Metastore& store) {
  // A call would wait for the connection, and delay a shutdown.
  if (!store.connected())
    co_return Error{ErrorCode::kNetwork, "the metadata store is unreachable", Cause::kMetastore};
  const std::vector<std::string> names =
      STROM_CO_TRY(co_await store.children(std::string(model::kPipelineCheckpointsNode)));
  IngestHolds holds;
  for (const std::string& name : names) {
    const auto node =
        STROM_CO_TRY(co_await store.get(fmt::format("{}/{}", model::kPipelineCheckpointsNode, name)));
    if (!node) continue;
    const auto checkpoint = model::PipelineCheckpoint::parse_json(as_text(node->data));
    if (!checkpoint.ok()) {
      log_warn("server", "retaining topics because of an invalid ingest checkpoint pipeline={} reason={}",
               name, checkpoint.error().message);
      co_return IngestHolds{.known = false};
    }
    if (checkpoint->topic_offsets.empty()) continue;
    const bool mirrors = STROM_CO_TRY(co_await is_mirror_pipeline(store, name));
    for (const auto& [table, offsets] : checkpoint->topic_offsets) {
      for (size_t i = 0; i < offsets.size(); ++i) {
        const model::TableBucket bucket{table, std::nullopt, model::BucketId(static_cast<int32_t>(i))};
        if (mirrors) {
          holds.source_starts[bucket] = offsets[i];
        } else {
          holds.add(bucket, offsets[i]);
        }
      }
    }
  }
  co_return holds;
}

}  // namespace

Task<void> follow_ingest_holds(const Services& services, const Options& options, async::TaskScope& scope) {
  while (!scope.stopping()) {
    // A topic that arrives later keeps all its records until the next read.
    Result<IngestHolds> read = IngestHolds{.known = false};
    const bool needed = co_await hosts_topics(services);
    if (needed) read = co_await services.home([](Home& home) { return read_ingest_holds(home.metastore); });
    if (!read.ok()) log_debug("server", "failed to read ingest checkpoints reason={}", read.error().message);
    for (size_t shard = 0; read.ok() && shard < services.tablet_shards(); ++shard) {
      co_await services.tablet(
          shard,
          [holds = *read](TabletShard& tablet) {
            tablet.replicas.set_ingest_holds(holds);
            return true;
          },
          false);
    }
    const async::Duration interval = options.get(option::kLogRetentionCheckInterval);
    co_await async::sleep_for(
        scope.loop(), std::min(interval, needed ? kLongestIngestHoldsInterval : kFirstTopicCheckInterval),
        &scope.stop_source());
  }
}

}  // namespace strom::server
