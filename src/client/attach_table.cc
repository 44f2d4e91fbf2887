#include "client/attach_table.h"

#include "client/call.h"
#include "rpc/proto/attach_table.pb.h"

namespace strom::client {

namespace {

TableReservation read_reservation(const proto::PbTableReservation& from) {
  return {from.attempt(), model::TableId(from.table_id()), model::PartitionId(from.first_partition_id())};
}

}  // namespace

async::Task<Result<AttachmentStatus>> attach_table(Connection& connection, TableAttachment attachment,
                                                   async::Deadline deadline) {
  proto::AttachTableRequest request;
  request.set_action(static_cast<int32_t>(attachment.action));
  set_path(request.mutable_table_path(), attachment.path);
  request.set_attempt(attachment.attempt);
  request.set_nodes(std::string(as_text(attachment.nodes)));
  const auto response = STROM_CO_TRY(co_await ask_coordinator<rpc::ApiKey::kAttachTable>(
      connection, std::move(request), Repeat::kAlways, deadline));
  AttachmentStatus status;
  status.cluster = response.cluster_id();
  for (const auto& option : response.options()) status.options.set(option.key(), option.value());
  if (response.has_reservation()) status.reservation = read_reservation(response.reservation());
  for (const auto& other : response.abandoned()) status.abandoned.push_back(read_reservation(other));
  status.replication_factor = response.replication_factor();
  if (response.has_lake_location()) status.lake_location = response.lake_location();
  co_return status;
}

}  // namespace strom::client
