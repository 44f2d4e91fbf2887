#include "server/tablet/remote_fetch.h"

namespace strom::server {

async::Task<Result<bool>> clients_download(remote::TieredLog& log) {
  if (log.store() == nullptr) co_return false;
  const auto committed = STROM_CO_TRY(co_await log.remote());
  co_return !log.store()->reads_through(committed->directory);
}

async::Task<Result<rpc::RemoteLogFetchInfo>> remote_fetch_info(replica::Replica& replica,
                                                               model::Offset from) {
  remote::Download download = STROM_CO_TRY(co_await replica.tiers().download(from));
  rpc::RemoteLogFetchInfo info{.directory = std::move(download.directory),
                               .partition_name = replica.path().partition,
                               .first_start_position = static_cast<int32_t>(download.first_position)};
  for (model::RemoteSegment& segment : download.segments) {
    info.segments.push_back({std::move(segment.id), segment.start, segment.end,
                             static_cast<int32_t>(segment.bytes), segment.max_timestamp});
  }
  co_return info;
}

}  // namespace strom::server
