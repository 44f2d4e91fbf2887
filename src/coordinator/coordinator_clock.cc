// The part of the Coordinator that acts without being asked: partitions that are due, replicas that failed,
// and a rebalance that goes on.
#include "base/contains.h"
#include "base/logging.h"
#include "coordinator/auto_partition.h"
#include "coordinator/coordinator.h"
#include "coordinator/replica_reports.h"

namespace strom::coordinator {

using async::Task;
using namespace std::chrono_literals;

namespace {

constexpr async::Duration kRetryCheckInterval = 1s;
constexpr async::Duration kRebalanceCheckInterval = 250ms;  // nothing announces that a KV store is ready

// What the clock asks for; nobody waits for the answers.
Task<void> submit_due(Coordinator& coordinator, std::vector<Event> due) {
  for (Event& event : due) {
    const std::string_view what = event_name(event);
    const Status done = co_await coordinator.submit(std::move(event));
    if (done.code() == ErrorCode::kNotCoordinatorLeader) co_return;
    // A table that was dropped meanwhile needs none.
    if (!done.ok() && done.code() != ErrorCode::kTableNotExist)
      log_warn("coordinator", "auto-partitioning failed operation=\"{}\" reason={}", what,
               done.error().message);
  }
}

}  // namespace

void Coordinator::queue_auto_partitions(const Event& event) {
  const TablePath* path = nullptr;
  if (auto* created = std::get_if<CreateTable>(&event)) path = &created->path;
  if (auto* altered = std::get_if<AlterTable>(&event)) path = &altered->path;
  if (auto* attached = std::get_if<AttachTable>(&event)) path = &attached->table.path;
  const TableState* table = path != nullptr ? state_.find_table(*path) : nullptr;
  if (auto* undropped = std::get_if<UndropTable>(&event)) table = state_.find_table(undropped->table);
  if (table == nullptr) return;
  auto due =
      auto_partition_events(*table, Timestamp(runtime_.clock().wall_ms()), settings().max_partition_num);
  if (!due.empty()) scope_.spawn(submit_due(*this, std::move(due)));
}

Task<void> Coordinator::keep_auto_partitions() {
  while (!scope_.stopping()) {
    co_await submit_due(*this, auto_partition_events(state_, Timestamp(runtime_.clock().wall_ms()),
                                                     settings().max_partition_num));
    co_await async::sleep_for(loop_, config_.auto_partition_interval, &scope_.stop_source());
  }
}

Task<void> Coordinator::retry_replicas() {
  while (!scope_.stopping()) {
    if (state_.failures.empty()) {
      co_await changed_.wait(scope_.until_stopped());
      continue;
    }
    co_await async::sleep_for(loop_, kRetryCheckInterval, &scope_.stop_source());
    // Fails only when this coordinator does not lead, or has too much to do.
    (void)co_await submit(RetryReplicas{});
  }
}

Task<ContinueRebalance> Coordinator::ask_next_leaders() {
  ReportQuestions questions;
  for (const auto& [bucket, move] : state_.rebalance->task.moves) {
    const model::RebalanceStatus status = state_.rebalance->progress.at(bucket).status;
    if (status != model::RebalanceStatus::kRunning && status != model::RebalanceStatus::kTimedOut) continue;
    const auto place = state_.find_bucket(bucket);
    if (place && place->table->schema.has_primary_key() &&
        contains(place->bucket->leadership.isr, move.new_leader))
      questions[move.new_leader].push_back(bucket);
  }
  const auto reports =
      co_await ask_replicas(loop_, control_, state_, std::move(questions), scope_.stop_source());
  ContinueRebalance event;
  for (const auto& [bucket, of_next_leader] : reports) {
    if (is_ready_for_rebalance(of_next_leader.begin()->second)) event.ready.insert(bucket);
  }
  co_return event;
}

Task<void> Coordinator::keep_rebalancing() {
  while (!scope_.stopping()) {
    const uint64_t seen = changes_;
    // Answered when the servers have heard: what was moved then counts as done in the next round (D-28).
    if (state_.is_rebalancing()) (void)co_await submit(co_await ask_next_leaders());
    if (seen != changes_) continue;
    co_await changed_.wait(state_.is_rebalancing() ? scope_.deadline_after(kRebalanceCheckInterval)
                                                   : scope_.until_stopped());
  }
}

}  // namespace strom::coordinator
