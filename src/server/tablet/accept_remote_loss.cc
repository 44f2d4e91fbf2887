// STROM_ACCEPT_REMOTE_LOSS: the operator gives up the offsets that a bucket's remote log has lost.
#include "model/node_paths.h"
#include "rpc/proto/remote_loss.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"
#include "server/storage/log_tiering.h"

namespace strom::server {

using async::Task;
using proto::AcceptRemoteLossRequest;
using proto::AcceptRemoteLossResponse;

namespace {

constexpr async::Duration kForwardedAcceptTimeout = std::chrono::seconds(25);

void write_offset_ranges(const std::vector<remote::OffsetRange>& ranges,
                         google::protobuf::RepeatedPtrField<proto::PbOffsetRange>& messages) {
  for (const remote::OffsetRange& range : ranges) {
    proto::PbOffsetRange& message = *messages.Add();
    message.set_first(range.from.value);
    message.set_last(range.to.value - 1);
  }
}

Task<Result<AcceptRemoteLossResponse>> accept_remote_loss_at_home(Home& home, model::ServerId self,
                                                                  AcceptRemoteLossRequest request) {
  const model::TableBucket bucket = table_bucket(request.table_bucket());
  // A bucket without a remote log need not wait until its leader is ready.
  const auto node = STROM_CO_TRY(co_await home.metastore.get(model::node_paths::remote_logs(bucket)));
  AcceptRemoteLossResponse response;
  if (!node || node->data.empty()) co_return response;
  LogTiering* tiering = home.log_tiering;
  if (tiering == nullptr) co_return make_error(ErrorCode::kLeaderNotAvailable, "the server is starting");
  if (const model::ServerId leader(request.leader()); leader != self && !request.forwarded()) {
    request.set_forwarded(true);
    co_return co_await rpc::call<rpc::ApiKey::kAcceptRemoteLoss>(
        tiering->peer(leader), std::move(request),
        async::Deadline::after(home.loop, kForwardedAcceptTimeout));
  }
  const auto accepted = STROM_CO_TRY(co_await tiering->accept_loss(bucket, request.request_id()));
  if (!accepted.unchecked_reason.empty()) response.set_unchecked_reason(accepted.unchecked_reason);
  if (!accepted.loss) co_return response;
  write_offset_ranges(accepted.loss->lost, *response.mutable_lost());
  write_offset_ranges(accepted.loss->intact, *response.mutable_intact());
  co_return response;
}

}  // namespace

void serve_accept_remote_loss(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kAcceptRemoteLoss>(
      dispatcher, [&services](const rpc::RequestContext&, AcceptRemoteLossRequest request) {
        return services.home([self = services.facts().server, request = std::move(request)](Home& home) {
          return accept_remote_loss_at_home(home, self, request);
        });
      });
}

}  // namespace strom::server
