// LIST_PARTITION_INFOS: a table's partitions, all or those that match some values.
#include "model/partition.h"
#include "rpc/proto/partition.pb.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/metadata/cached_reads.h"
#include "server/metadata/metadata_reader.h"
#include "server/storage/reported_roots.h"

namespace strom::server {

namespace {

struct Listing {
  std::shared_ptr<const model::TableInfo> table;
  std::map<std::string, model::PartitionRegistration> partitions;
  bool from_cache = false;  // which lacks the partitions' remote directories
};

std::optional<Listing> cached_listing(const MetadataCache::Table* table) {
  if (table == nullptr || !table->info->is_partitioned()) return std::nullopt;
  Listing listing{.table = table->info, .partitions = {}, .from_cache = true};
  for (const auto& [name, partition] : table->partitions) {
    listing.partitions[name].partition_id = partition.id;
    if (partition.bucket_count > 0) listing.partitions[name].bucket_count = partition.bucket_count;
  }
  return listing;
}

async::Task<Result<Listing>> read_listing(Home& home, model::TablePath path) {
  Listing listing;
  listing.table = STROM_CO_TRY(co_await read_table(home.metastore, path));
  if (!listing.table->is_partitioned()) {
    co_return make_error(ErrorCode::kTableNotPartitioned, "table {} is not partitioned", path);
  }
  listing.partitions = STROM_CO_TRY(co_await read_partitions(home.metastore, home.loop, path));
  co_return listing;
}

async::Task<Result<proto::ListPartitionInfosResponse>> list(Services& services,
                                                            proto::ListPartitionInfosRequest request) {
  const model::TablePath path = table_path(request.table_path());
  const auto read = [path](Home& home) { return read_listing(home, path); };
  auto listing =
      STROM_CO_TRY(co_await read_or_cached(services, read, cached_listing(services.metadata().find(path))));
  const model::TableInfo& table = *listing.table;
  const model::PartitionSpec filter = partition_spec(request.partial_partition_spec());
  Status valid = model::validate_partition_filter(table.path, table.partition_keys, filter);
  // Clients know a wrong key here by this code.
  if (!valid.ok()) co_return Error{ErrorCode::kUnknownServerError, valid.error().message};

  const ReportedRoots roots = STROM_CO_TRY(co_await reported_roots(services));
  proto::ListPartitionInfosResponse response;
  if (request.include_system_partitions()) response.set_system_partitions_included(true);
  for (const auto& [name, registration] : listing.partitions) {
    if (name == model::kHistoricalPartition && !request.include_system_partitions()) continue;
    auto partition = STROM_CO_TRY(model::ResolvedPartition::from_name(table.partition_keys, name));
    if (!partition.matches(filter)) continue;
    proto::PbPartitionInfo& message = *response.add_partitions_info();
    message.set_partition_id(registration.partition_id.value);
    write(partition.spec(), *message.mutable_partition_spec());
    if (!listing.from_cache) message.set_remote_data_dir(roots.root(registration.remote_data_dir));
    message.set_bucket_count(table.bucket_count_of(registration));
  }
  co_return response;
}

}  // namespace

void serve_list_partition_infos(rpc::Dispatcher& dispatcher, Services& services) {
  serve_with<rpc::ApiKey::kListPartitionInfos>(dispatcher, services, list);
}

}  // namespace strom::server
