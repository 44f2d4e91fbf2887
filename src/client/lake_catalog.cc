#include "client/call.h"
#include "client/lake.h"
#include "rpc/proto/lake.pb.h"

namespace strom::client {

async::Task<Result<model::Properties>> LakeClient::catalog_properties(model::TablePath path,
                                                                      async::Deadline deadline) {
  proto::LakeStatusRequest request;
  set_path(request.mutable_table_path(), path);
  request.set_catalogs(true);
  auto response = co_await ask_coordinator<rpc::ApiKey::kLakeStatus>(connection_, std::move(request),
                                                                     Repeat::kAlways, deadline);
  model::Properties properties;
  // A server that does not know the field looks for a lake table.
  if (response.code() == ErrorCode::kTableNotExist || response.code() == ErrorCode::kLakeStorageNotConfigured)
    co_return properties;
  if (!response.ok()) co_return std::move(response).error();
  for (const auto& entry : response->catalog_properties()) properties.set(entry.key(), entry.value());
  co_return properties;
}

}  // namespace strom::client
