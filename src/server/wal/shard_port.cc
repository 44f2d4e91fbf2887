#include "server/wal/shard_port.h"

#include "server/wal/service.h"

namespace strom::server {

using async::Task;

replica::WalLoad& ShardWalPort::load() { return wal_->load(); }

void ShardWalPort::announce(size_t bytes) { wal_->announce(bytes); }

Task<Result<model::WalTail>> ShardWalPort::read_tail(remote::wal::Term term) {
  return services_->home([wal = wal_, term](Home&) { return wal->read_tail(term); });
}

Task<Status> ShardWalPort::replay(std::string stream, remote::wal::Replay replay) {
  return services_->home([wal = wal_, stream = std::move(stream), replay = std::move(replay)](Home&) {
    return wal->replay(stream, replay);
  });
}

Task<Result<replica::AttachedTerm>> ShardWalPort::attach(replica::WalAttachment attachment) {
  return services_->home([wal = wal_, attachment](Home&) { return wal->attach(attachment); });
}

Task<bool> ShardWalPort::is_current(remote::wal::Term term) {
  return services_->tablet(0, [wal = wal_, term](TabletShard&) { return wal->is_current(term); }, false);
}

}  // namespace strom::server
