#include "server/tablet/writes.h"

#include "model/idempotency_table.h"
namespace strom::server {

Result<WriteTerms> accept_write(const Services& services, const rpc::RequestContext& context, int32_t acks,
                                Millis timeout) {
  if (acks < -1 || acks > 1) {
    return make_error(ErrorCode::kInvalidRequiredAcks,
                      "acks is {}, expected -1 (all in-sync replicas), 0 or 1", acks);
  }
  return WriteTerms{replica::Acks(acks), std::min(services.loop().now() + timeout, context.deadline.at)};
}

Status take_room(TabletShard& shard, const replica::Replica& replica, uint64_t bytes) {
  if (replica.path().path.database == model::kSystemDatabase &&
      replica.path().path != model::idempotency_table_path()) {
    return make_error(ErrorCode::kInvalidTable, "table {} is internal, so only the servers can write to it",
                      replica.path());
  }
  if (shard.write_gate != nullptr) STROM_TRY(shard.write_gate->admit());
  if (!replica.is_leader() || shard.disks[&replica.log().directory()].take(bytes)) return {};
  ++replica.table_traffic().writes.failures;
  return make_error(ErrorCode::kDiskWriteLocked,
                    "the disk of bucket {} is nearly full, so writes are rejected; free disk space and retry",
                    replica.bucket());
}

}  // namespace strom::server
