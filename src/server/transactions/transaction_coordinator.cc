#include "server/transactions/transaction_coordinator.h"

#include <algorithm>
#include <utility>

#include "base/display_text.h"
#include "base/logging.h"
#include "kafka/transaction/transaction_rows.h"
#include "replica/replica.h"
#include "server/transactions/markers.h"

namespace strom::server {

using async::Task;

namespace {

constexpr Millis kFirstMarkerRetry{10};
constexpr Millis kLongestMarkerRetry{500};

}  // namespace

TransactionCoordinator::TransactionCoordinator(TransactionShard& shard,
                                               const std::shared_ptr<replica::Replica>& replica)
    : CoordinatorLoop(shard.scope, replica->bucket().bucket,
                      {.logger = "transactions", .contents = "transactions", .subject = "transaction"}),
      shard_(shard),
      epoch_(replica->leader_epoch()),
      store_(std::make_unique<LedBucket>(replica)),
      set_(std::make_unique<kafka::TransactionSet>(
          kafka::TransactionSet::Config{.loss_epoch = replica->state().loss_epoch})),
      tasks_(shard.scope.loop()) {}

Task<Status> TransactionCoordinator::load() {
  STROM_CO_TRY(co_await store_->await_earlier_writes());
  const auto restore = [this](ByteView row) -> Status {
    if (kafka::is_finished_transaction_row(row)) return {};
    set_->restore(STROM_TRY(kafka::decode_transaction_row(row)), now());
    return {};
  };
  STROM_CO_TRY(co_await store_->scan(restore));
  log_info("transactions", "loaded transactions bucket={} unfinished={}", bucket(), set_->size());
  start_deliveries();
  co_return Status();
}

void TransactionCoordinator::submit(TransactionRequest request) {
  const Consistency expected = request.expected;
  Release release = std::exchange(request.release, nullptr);
  auto start = [this, request = std::move(request)](Release taken) mutable {
    request.release = std::move(taken);
    execute_with_row(std::move(request));
  };
  enqueue(expected, std::move(start), std::move(release));
}

void TransactionCoordinator::execute_with_row(TransactionRequest request) {
  if (request.id.empty() || set_->find(request.id) != nullptr) return execute(std::move(request));
  const auto [waiting, is_first] = reading_.try_emplace(request.id);
  waiting->second.push_back(std::move(request));
  if (is_first) tasks_.spawn(read_row(waiting->first));
}

void TransactionCoordinator::execute(TransactionRequest request) {
  request.operation(*set_, now(), [this, release = std::move(request.release)](Consistency needed) mutable {
    finish(needed, std::move(release));
  });
}

Task<Status> TransactionCoordinator::restore_row(std::string id) {
  const std::optional<Buffer> stored = STROM_CO_TRY(co_await store_->lookup(kafka::transaction_key(id)));
  if (stored) set_->restore(STROM_CO_TRY(kafka::decode_transaction_row(*stored)), now());
  co_return Status();
}

Task<void> TransactionCoordinator::read_row(std::string id) {
  Status read = co_await restore_row(id);
  if (read.code() == ErrorCode::kCorruptRecord && delivery_log_.open(scope().loop().now().ns))
    log_warn("transactions", "failed to load transactions bucket={} reason={}", bucket(),
             read.error().message);
  if (read.ok() && !is_open())
    read = make_error(ErrorCode::kNotLeaderOrFollower, "the coordinator has changed; retry");
  auto waiting = reading_.extract(id);
  for (TransactionRequest& request : waiting.mapped()) {
    if (read.ok()) {
      execute(std::move(request));
    } else {
      request.release(read);
    }
  }
  notice_changes();
}

void TransactionCoordinator::tick() {
  for (const std::string& id : set_->tick(now())) {
    shard_.counters.timeouts.add();
    if (!timeout_log_.open(scope().loop().now().ns)) continue;
    log_warn("transactions", "aborting a transaction that has timed out id={} timeout_ms={} suppressed={}",
             printable(id), set_->find(id)->timeout.count(), timeout_log_.held_back());
  }
}

bool TransactionCoordinator::collect_changes() {
  for (kafka::TransactionRow& row : set_->take_changes()) unstored_.push_back(std::move(row));
  return !unstored_.empty();
}

Task<Status> TransactionCoordinator::write_changes() {
  STROM_CO_TRY(co_await store_->write(kafka::encode_transaction_rows(unstored_, LedBucket::kBatchBytes)));
  unstored_ = std::vector<kafka::TransactionRow>();
  set_->confirm_changes();
  start_deliveries();
  co_return Status();
}

void TransactionCoordinator::start_deliveries() {
  for (kafka::MarkerDelivery& delivery : set_->take_deliveries()) tasks_.spawn(deliver(std::move(delivery)));
}

Task<void> TransactionCoordinator::deliver(kafka::MarkerDelivery delivery) {
  delivery.marker.coordinator_epoch = epoch_.value;
  for (Millis pause = kFirstMarkerRetry;; pause = std::min(2 * pause, kLongestMarkerRetry)) {
    MarkerFailures failures = co_await send_markers(shard_, delivery.marker, std::move(delivery.participants),
                                                    tasks_.stop_source());
    if (!is_open()) co_return;
    delivery.participants = std::move(failures.participants);
    if (delivery.participants.empty()) break;
    const bool is_overdue = pause == kLongestMarkerRetry;
    co_await forget_dropped_buckets(shard_.services, delivery.participants, is_overdue);
    if (delivery.participants.empty()) break;
    if (is_overdue && delivery_log_.open(scope().loop().now().ns)) {
      log_warn("transactions", "failed to write a transaction's markers, retrying id={} missing={} reason={}",
               printable(delivery.transactional_id), delivery.participants.size(), failures.reason);
    }
    co_await async::sleep_for(scope().loop(), pause, &tasks_.stop_source());
    if (!is_open()) co_return;
  }
  if (!is_open()) co_return;
  (delivery.marker.commits ? shard_.counters.commits : shard_.counters.aborts).add();
  set_->complete(delivery.transactional_id, now());
  notice_changes();
}

Task<void> TransactionCoordinator::discard() {
  co_await tasks_.stop();
  unstored_ = std::vector<kafka::TransactionRow>();
  set_.reset();
  store_.reset();
}

}  // namespace strom::server
