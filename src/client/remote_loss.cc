#include "client/remote_loss.h"

#include <algorithm>

#include "client/call.h"
#include "rpc/bucket_messages.h"
#include "rpc/proto/remote_loss.pb.h"

namespace strom::client {

async::Task<Result<AcceptedRemoteLoss>> accept_remote_loss(Connection& connection, model::TableBucket bucket,
                                                           model::ServerId leader, async::Deadline deadline) {
  proto::AcceptRemoteLossRequest request;
  rpc::set_table_bucket(*request.mutable_table_bucket(), bucket);
  request.set_leader(leader.value);
  request.set_request_id(static_cast<int64_t>(connection.random()));
  const auto response = STROM_CO_TRY(
      co_await ask_any<rpc::ApiKey::kAcceptRemoteLoss>(connection, std::move(request), deadline));
  AcceptedRemoteLoss loss{.ranges = {}, .unchecked_reason = response.unchecked_reason()};
  for (const proto::PbOffsetRange& range : response.lost())
    loss.ranges.push_back({model::Offset(range.first()), model::Offset(range.last()), false});
  for (const proto::PbOffsetRange& range : response.intact())
    loss.ranges.push_back({model::Offset(range.first()), model::Offset(range.last()), true});
  std::ranges::sort(loss.ranges, {}, &GivenUpRange::first);
  co_return loss;
}

}  // namespace strom::client
