#include "server/wal/tail_client.h"

#include <algorithm>
#include <utility>

#include "rpc/proto/wal.pb.h"
#include "rpc/typed.h"
#include "server/convert/names.h"

namespace strom::server {

namespace {

constexpr size_t kTailsPerRequest = 5000;

void write_tail_update(const TailUpdate& update, proto::PbWalTailUpdate& message) {
  write(update.bucket, *message.mutable_bucket());
  message.set_persist(update.persist);
  if (!update.attach) return;
  proto::PbWalSpan& span = *message.mutable_attach();
  span.set_stream(update.attach->stream);
  span.set_leader_epoch(update.attach->epoch.value);
  span.set_start(update.attach->start.value);
  if (update.salvaged_from) span.set_salvaged_from(update.salvaged_from->value);
}

}  // namespace

async::Task<Result<std::vector<TailState>>> update_tails(rpc::Channel& coordinator,
                                                         std::vector<TailUpdate> updates,
                                                         async::Deadline deadline) {
  std::vector<TailState> states;
  while (states.size() < updates.size()) {
    const size_t count = std::min(kTailsPerRequest, updates.size() - states.size());
    proto::UpdateWalTailsRequest request;
    for (size_t i = 0; i < count; ++i) write_tail_update(updates[states.size() + i], *request.add_buckets());
    const auto response = STROM_CO_TRY(
        co_await rpc::call<rpc::ApiKey::kUpdateWalTails>(coordinator, std::move(request), deadline));
    if (std::cmp_not_equal(response.buckets_size(), count)) {
      co_return make_error(ErrorCode::kCorruptMessage, "the coordinator returned {} tails, expected {}",
                           response.buckets_size(), count);
    }
    for (const proto::PbWalTail& bucket : response.buckets()) {
      TailState& state = states.emplace_back();
      if (!bucket.has_tail_json()) continue;
      state.exists = true;
      state.tail = STROM_CO_TRY(model::WalTail::parse_json(bucket.tail_json()));
      state.leader_epoch = model::LeaderEpoch(bucket.leader_epoch());
      state.schema = model::SchemaId(bucket.schema_id());
    }
  }
  co_return states;
}

}  // namespace strom::server
