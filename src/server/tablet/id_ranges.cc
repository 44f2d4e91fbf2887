#include "server/tablet/id_ranges.h"

#include "model/node_paths.h"
#include "model/server_registration.h"
#include "server/context.h"

namespace strom::server {

using async::Task;
using metastore::Operation;

namespace {

constexpr int kMaxAttempts = 10;

}  // namespace

Task<Result<int64_t>> reserve_range(metastore::Metastore& store, std::string counter, int64_t count,
                                    int64_t least) {
  for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
    auto node = STROM_CO_TRY(co_await store.get(counter));
    int64_t start = least;
    if (node) {
      const int64_t stored = STROM_CO_TRY(model::decode_counter(node->data));
      start = std::max(stored, least);
    }
    Buffer next = model::encode_counter(start + count);
    std::vector<Operation> writes;
    writes.push_back(node ? Operation::set(counter, std::move(next), node->version)
                          : Operation::create(counter, std::move(next)));
    auto outcome = STROM_CO_TRY(co_await store.commit(std::move(writes)));
    if (outcome.committed()) co_return start;
  }
  co_return make_error(ErrorCode::kRequestTimeOut, "failed to reserve IDs at {} after {} attempts; retry",
                       counter, kMaxAttempts);
}

Task<Result<int64_t>> reserve_range(Home& home, std::string counter, int64_t count, int64_t least) {
  std::shared_ptr<async::Turns> queue = home.counters[counter].lock();
  if (queue == nullptr) home.counters[counter] = queue = std::make_shared<async::Turns>(home.loop);
  const auto turn = co_await queue->next();
  auto start = co_await reserve_range(home.metastore, counter, count, least);
  if (queue.use_count() == 1) home.counters.erase(counter);
  co_return start;
}

WriterIds::WriterIds(Services& services, Counter counter)
    : services_(services), counter_(counter), refilled_(services.loop()) {}

Task<Result<int64_t>> WriterIds::next(async::Deadline deadline) {
  constexpr int64_t kRange = 1000;
  if (services_.now().value - next_ / counter_.ids_per_ms > counter_.max_age.count()) next_ = end_;
  while (next_ == end_) {
    if (refilling_) {
      if (co_await refilled_.wait(deadline) == async::WaitResult::kReady) continue;
      co_return make_error(ErrorCode::kRequestTimeOut, "timed out reserving a writer ID; retry");
    }
    refilling_ = true;
    const int64_t least = services_.now().value * counter_.ids_per_ms;
    auto start = co_await services_.home([node = counter_.node, least](Home& home) {
      return reserve_range(home, std::string(node), kRange, least);
    });
    refilling_ = false;
    refilled_.notify_all();
    if (!start.ok()) co_return std::move(start).error();
    next_ = *start;
    end_ = *start + kRange;
  }
  co_return next_++;
}

Task<Result<kv::IdRange>> ColumnIds::reserve_ids(model::TablePath path, int32_t column_id, int64_t count) {
  const std::string counter = model::node_paths::auto_increment_counter(path, column_id);
  const int64_t start = STROM_CO_TRY(
      co_await services_->home([counter, count](Home& home) { return reserve_range(home, counter, count); }));
  // The counter has the last id that was given.
  co_return kv::IdRange{.column_id = column_id, .next = start + 1, .end = start + count + 1};
}

}  // namespace strom::server
