#include "client/admin.h"
#include "client/call.h"
#include "client/new_partitions.h"
#include "rpc/proto/partition.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;
using rpc::ApiKey;

namespace {

PartitionInfo info_of(const proto::PbPartitionInfo& from) {
  PartitionInfo info{model::PartitionId(from.partition_id()), {}};
  for (const auto& entry : from.partition_spec().partition_key_values()) {
    info.partition.keys.push_back(entry.key());
    info.partition.values.push_back(entry.value());
  }
  if (from.has_bucket_count()) info.bucket_count = from.bucket_count();
  return info;
}

Task<Result<std::vector<PartitionInfo>>> request_partitions(Connection& connection,
                                                            proto::ListPartitionInfosRequest request,
                                                            Deadline deadline) {
  auto response =
      STROM_CO_TRY(co_await ask_any<ApiKey::kListPartitionInfos>(connection, std::move(request), deadline));
  std::vector<PartitionInfo> partitions;
  for (const auto& partition : response.partitions_info()) partitions.push_back(info_of(partition));
  co_return partitions;
}

}  // namespace

Task<Result<std::vector<PartitionInfo>>> Admin::list_partitions(model::TablePath path,
                                                                model::PartitionSpec filter,
                                                                Deadline deadline) {
  proto::ListPartitionInfosRequest request;
  set_path(request.mutable_table_path(), path);
  if (!filter.entries.empty()) set_spec(request.mutable_partial_partition_spec(), filter);
  co_return co_await request_partitions(connection_, std::move(request), deadline);
}

Task<Result<std::vector<PartitionInfo>>> Admin::list_all_partitions(model::TablePath path,
                                                                    Deadline deadline) {
  proto::ListPartitionInfosRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_include_system_partitions(true);
  co_return co_await request_partitions(connection_, std::move(request), deadline);
}

Task<Status> Admin::create_partition(model::TablePath path, model::PartitionSpec spec, IfExists if_exists,
                                     Deadline deadline) {
  const bool ignore = if_exists == IfExists::kIgnore;
  proto::CreatePartitionRequest request;
  set_path(request.mutable_table_path(), path);
  set_spec(request.mutable_partition_spec(), spec);
  request.set_ignore_if_not_exists(ignore);
  if (mirror_ != 0) request.set_strom_mirror(mirror_);
  co_return co_await order<ApiKey::kCreatePartition>(
      connection_, std::move(request), ignore ? Repeat::kAlways : Repeat::kUnlessSent, deadline);
}

Task<Status> create_partition_before_others(Connection& connection, model::TablePath path,
                                            model::PartitionSpec spec, int32_t further, Deadline deadline) {
  proto::CreatePartitionRequest request;
  set_path(request.mutable_table_path(), path);
  set_spec(request.mutable_partition_spec(), spec);
  request.set_ignore_if_not_exists(true);
  request.set_strom_further_partitions(further);
  co_return co_await order<ApiKey::kCreatePartition>(connection, std::move(request), Repeat::kAlways,
                                                     deadline);
}

Task<Status> Admin::drop_partition(model::TablePath path, model::PartitionSpec spec, IfMissing if_missing,
                                   Deadline deadline) {
  STROM_CO_TRY(co_await drop_partition_with_notice(std::move(path), std::move(spec), if_missing, deadline));
  co_return Status();
}

Task<Result<std::string>> Admin::drop_partition_with_notice(model::TablePath path, model::PartitionSpec spec,
                                                            IfMissing if_missing, Deadline deadline) {
  const bool ignore = if_missing == IfMissing::kIgnore;
  proto::DropPartitionRequest request;
  set_path(request.mutable_table_path(), path);
  set_spec(request.mutable_partition_spec(), spec);
  request.set_ignore_if_not_exists(ignore);
  if (mirror_ != 0) request.set_strom_mirror(mirror_);
  const auto response = STROM_CO_TRY(co_await ask_coordinator<ApiKey::kDropPartition>(
      connection_, std::move(request), ignore ? Repeat::kAlways : Repeat::kUnlessSent, deadline));
  co_return response.strom_notice();
}

}  // namespace strom::client
