#include "server/tablet/remote_fetch.h"

#include <algorithm>

#include "remote/log_audit.h"
#include "remote/merge/plan.h"

namespace strom::server {

namespace {

bool may_predate(const model::RemoteSegment& segment, model::SchemaId schema) {
  const model::SchemaId first(1);
  return std::max(segment.min_schema.value_or(first), first) < schema;
}

}  // namespace

async::Task<Result<bool>> clients_download(remote::TieredLog& log, model::Offset from,
                                           model::SchemaId schema) {
  if (log.store() == nullptr) co_return false;
  const auto committed = STROM_CO_TRY(co_await log.remote());
  const model::RemoteSegment* segment = committed->manifest.find(from);
  if (segment != nullptr && may_predate(*segment, schema)) co_return false;
  // A client may keep a list of files for any time, and does not ask again if a merge has deleted one.
  if (segment != nullptr && remote::is_mergeable(*segment, log.store()->merge_bytes())) co_return false;
  // The server can name the lost offsets, and serve the intact batches.
  if (segment != nullptr && log.audit().damage().contains(segment->id)) co_return false;
  co_return !log.store()->reads_through(committed->directory);
}

async::Task<Result<rpc::RemoteLogFetchInfo>> remote_fetch_info(replica::Replica& replica, model::Offset from,
                                                               model::SchemaId schema) {
  remote::Download download = STROM_CO_TRY(co_await replica.tiers().download(from));
  rpc::RemoteLogFetchInfo info{.directory = std::move(download.directory),
                               .partition_name = replica.path().partition,
                               .first_start_position = static_cast<int32_t>(download.first_position)};
  for (model::RemoteSegment& segment : download.segments) {
    if (!info.segments.empty() && may_predate(segment, schema)) break;
    info.segments.push_back({std::move(segment.id), segment.start, segment.end,
                             static_cast<int32_t>(segment.bytes), segment.max_timestamp});
  }
  co_return info;
}

}  // namespace strom::server
