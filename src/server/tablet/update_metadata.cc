// UPDATE_METADATA: news of the cluster for this server's metadata caches, one on each shard.
#include "async/join.h"
#include "rpc/proto/metadata.pb.h"
#include "server/convert/metadata.h"
#include "server/core/handlers.h"
#include "server/tablet/orders.h"

namespace strom::server {

using async::Task;

namespace {

Task<Status> apply_news(TabletShard& shard, std::shared_ptr<const MetadataNews> news) {
  shard.metadata.apply(*news);
  if (news->is_complete) shard.has_roles = true;  // it follows the NotifyLeaderAndIsr for all replicas
  for (const auto& table : news->tables) shard.replicas.update_table(table);
  if (!news->tables.empty()) co_await shard.replicas.refresh_states();
  co_return Status();
}

Task<Status> apply_on(Services& services, size_t shard, std::shared_ptr<const MetadataNews> news) {
  co_return co_await services.tablet(
      shard, [news](TabletShard& tablet) { return apply_news(tablet, news); }, Services::stopping);
}

bool changes_tables(const MetadataNews& news) {
  return news.is_complete || !news.tables.empty() || !news.partitions.empty() ||
         !news.dropped_tables.empty() || !news.dropped_paths.empty() || !news.dropped_partitions.empty();
}

Task<Result<proto::UpdateMetadataResponse>> update_metadata(Services& services,
                                                            proto::UpdateMetadataRequest request) {
  STROM_CO_TRY(co_await check_order(services, request));
  MetadataNews decoded = STROM_CO_TRY(metadata_news(request));
  decoded.received = services.loop().now();
  auto news = std::make_shared<const MetadataNews>(std::move(decoded));
  std::vector<Task<Status>> tasks;
  for (size_t shard = 0; shard < services.tablet_shards(); ++shard)
    tasks.push_back(apply_on(services, shard, news));
  if (changes_tables(*news)) ++*services.facts().table_changes;
  for (Status& applied : co_await async::when_all(services.loop(), std::move(tasks)))
    STROM_CO_TRY(std::move(applied));
  co_return proto::UpdateMetadataResponse();
}

}  // namespace

void serve_update_metadata(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kUpdateMetadata>(dispatcher, services, update_metadata);
}

}  // namespace strom::server
