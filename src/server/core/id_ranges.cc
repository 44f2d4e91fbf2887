#include "server/core/id_ranges.h"

#include "model/node_paths.h"
#include "model/registration.h"
#include "model/server_registration.h"
#include "server/core/context.h"

namespace strom::server {

using async::Task;
using metastore::Operation;

namespace {

constexpr int kMaxAttempts = 10;
constexpr int64_t kIdsPerRange = 1000;
constexpr int64_t kSpareIds = 20'000;
constexpr Millis kSpareIdsMaxAge = std::chrono::hours(1);

// Returns a new range or, if the store cannot give one, a single spare ID.
Task<Result<std::pair<int64_t, int64_t>>> take_writer_ids(Home& home, std::string_view counter,
                                                          int64_t least) {
  auto& [next, end] = home.spare_ids[counter];
  if (next == end || home.metastore.connected()) {
    const auto start = co_await reserve_range(home, std::string(counter), kIdsPerRange, least);
    if (start.ok()) co_return std::pair(*start, *start + kIdsPerRange);
    if (next == end) co_return start.error();
  }
  ++next;
  co_return std::pair(next - 1, next);
}

// A drop copies the counter for the last time once the table's node is empty, so an undropped table would
// issue a later range again.
Task<Result<int64_t>> reserve_column_range(Home& home, model::TablePath path,
                                           std::optional<model::TableId> id, int32_t column_id,
                                           int64_t count) {
  const Result<int64_t> start =
      co_await reserve_range(home, model::node_paths::auto_increment_counter(path, column_id), count, 0,
                             model::node_paths::table(path));
  const auto node = STROM_CO_TRY(co_await home.metastore.get(model::node_paths::table(path)));
  if (node && !node->data.empty()) {
    const auto table = STROM_CO_TRY(model::TableRegistration::parse_json(as_text(node->data)));
    if (!id || table.table_id == *id) co_return start;
  }
  co_return make_error(ErrorCode::kNotLeaderOrFollower, "table {} is being dropped", path);
}

}  // namespace

Task<Result<int64_t>> reserve_range(metastore::Metastore& store, std::string counter, int64_t count,
                                    int64_t least, std::string parent) {
  for (int attempt = 0; attempt < kMaxAttempts; ++attempt) {
    auto node = STROM_CO_TRY(co_await store.get(counter));
    int64_t start = least;
    if (node) {
      const int64_t stored = STROM_CO_TRY(model::decode_counter(node->data));
      start = std::max(stored, least);
    }
    Buffer next = model::encode_counter(start + count);
    std::vector<Operation> writes;
    // The counter of a dropped table must not create its node again, for which requests would wait.
    if (!node && !parent.empty()) writes.push_back(Operation::check(parent, metastore::kAnyVersion));
    writes.push_back(node ? Operation::set(counter, std::move(next), node->version)
                          : Operation::create(counter, std::move(next)));
    auto outcome = STROM_CO_TRY(co_await store.commit(std::move(writes)));
    if (outcome.committed()) co_return start;
  }
  co_return make_error(ErrorCode::kRequestTimeOut, "failed to reserve IDs at {} after {} attempts; retry",
                       counter, kMaxAttempts);
}

Task<Result<int64_t>> reserve_range(Home& home, std::string counter, int64_t count, int64_t least,
                                    std::string parent) {
  std::shared_ptr<async::Turns> queue = home.counters[counter].lock();
  if (queue == nullptr) home.counters[counter] = queue = std::make_shared<async::Turns>(home.loop);
  const auto turn = co_await queue->next();
  auto start = co_await reserve_range(home.metastore, counter, count, least, std::move(parent));
  if (queue.use_count() == 1) home.counters.erase(counter);
  co_return start;
}

WriterIds::WriterIds(Services& services, Counter counter)
    : services_(services), counter_(counter), refilled_(services.loop()) {}

Task<Result<int64_t>> WriterIds::next(async::Deadline deadline) {
  if (services_.now().value - next_ / counter_.ids_per_ms > counter_.max_age.count()) next_ = end_;
  while (next_ == end_) {
    if (refilling_) {
      if (co_await refilled_.wait(deadline) == async::WaitResult::kReady) continue;
      co_return make_error(ErrorCode::kRequestTimeOut, "timed out reserving a writer ID; retry");
    }
    refilling_ = true;
    const int64_t least = services_.now().value * counter_.ids_per_ms;
    auto range = co_await services_.home(
        [node = counter_.node, least](Home& home) { return take_writer_ids(home, node, least); });
    refilling_ = false;
    refilled_.notify_all();
    if (!range.ok()) co_return std::move(range).error();
    std::tie(next_, end_) = *range;
  }
  co_return next_++;
}

Task<void> keep_spare_ids(Home& home, const Clock& clock, WriterIds::Counter counter,
                          async::TaskScope& scope) {
  auto& spare = home.spare_ids[counter.node];
  while (!scope.stopping()) {
    const int64_t now = clock.wall_ms();
    const bool is_old = now - spare.first / counter.ids_per_ms > kSpareIdsMaxAge.count();
    if ((is_old || spare.second - spare.first < kSpareIds) && home.metastore.connected()) {
      const auto start =
          co_await reserve_range(home, std::string(counter.node), kSpareIds, now * counter.ids_per_ms);
      if (start.ok()) spare = {*start, *start + kSpareIds};
    }
    co_await async::sleep_for(scope.loop(), std::chrono::seconds(10), &scope.stop_source());
  }
}

Task<Result<kv::IdRange>> ColumnIds::reserve_ids(model::TablePath path, int32_t column_id, int64_t count) {
  const MetadataCache::Table* known = services_->metadata().find(path);
  const auto id = known != nullptr ? std::optional(known->info->table_id) : std::nullopt;
  const int64_t start = STROM_CO_TRY(co_await services_->home([path, id, column_id, count](Home& home) {
    return reserve_column_range(home, path, id, column_id, count);
  }));
  // The counter has the last id that was given.
  co_return kv::IdRange{.column_id = column_id, .next = start + 1, .end = start + count + 1};
}

}  // namespace strom::server
