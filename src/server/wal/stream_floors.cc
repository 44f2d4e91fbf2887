#include "server/wal/stream_floors.h"

#include "model/server_registration.h"
#include "model/wal_tail.h"

namespace strom::server {

namespace {

std::string floor_node(std::string_view stream) {
  return fmt::format("{}/{}", model::kWalFloorsNode, stream);
}

}  // namespace

async::Task<void> StreamFloors::record() {
  const auto turn = co_await turns_.next();  // An older count must not overtake a newer one.
  for (auto& [stream, floor] : own_) {
    const uint64_t objects = floor.committed;
    if (objects == floor.recorded || !store_.connected()) continue;
    std::vector<metastore::Operation> writes{
        metastore::Operation::put(floor_node(stream), model::encode_counter(static_cast<int64_t>(objects)))};
    const auto outcome = co_await store_.commit(std::move(writes));
    if (outcome.ok() && outcome->committed()) floor.recorded = objects;
  }
}

async::Task<Result<uint64_t>> StreamFloors::read(std::string stream) const {
  if (const auto found = own_.find(stream); found != own_.end()) co_return found->second.committed;
  const auto node = STROM_CO_TRY(co_await store_.get(floor_node(stream)));
  if (!node) co_return uint64_t{0};
  co_return static_cast<uint64_t>(STROM_CO_TRY(model::decode_counter(node->data)));
}

}  // namespace strom::server
