// The bookkeeping of TransactionSet: writes, deliveries, waits and timeouts.
#include "kafka/transaction/transaction_set.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace strom::kafka {

namespace {

// A producer has one request in flight for each of its leaders.
constexpr size_t kMaxTransactionWaiters = 64;
constexpr TransactionReply kStillEnding{.code = Code::kConcurrentTransactions, .is_certain = true};

}  // namespace

void TransactionSet::restore(TransactionRow row, TransactionTime now) {
  const auto [found, added] = entries_.try_emplace(row.id);
  STROM_CHECK(added, "a transactional ID was restored twice");
  Entry& entry = found->second;
  entry.row = std::move(row);
  entry.last_use = now.monotonic;
  account(entry);
  if (is_prepared(entry.row.state)) decided_.push_back(&entry);
  if (entry.row.state != TransactionState::kOngoing) return;
  // The rows that were lost may have added participants to this transaction, or ended it.
  if (predates_loss(entry.row)) return fence(entry, std::nullopt, now);
  const Millis age =
      std::clamp(Millis(now.wall.value - entry.row.started.value), Millis(0), entry.row.timeout);
  set_deadline(entry, now.monotonic + entry.row.timeout - age);
}

const TransactionRow* TransactionSet::find(std::string_view id) const {
  const auto found = entries_.find(id);
  return found == entries_.end() ? nullptr : &found->second.row;
}

void TransactionSet::for_each(const std::function<void(const TransactionRow&)>& visit) const {
  for (const auto& [id, entry] : entries_) visit(entry.row);
}

TransactionSet::Entry* TransactionSet::use(std::string_view id, TransactionTime now) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return nullptr;
  found->second.last_use = now.monotonic;
  return &found->second;
}

void TransactionSet::account(Entry& entry) {
  constexpr size_t kEntryBytes = 400;
  constexpr size_t kParticipantBytes = 80;
  const TransactionRow& row = entry.row;
  bytes_ -= std::exchange(entry.bytes, 0);
  if (!is_unfinished(row.state)) return;
  entry.bytes = kEntryBytes + 2 * row.id.size() + kParticipantBytes * row.participants.size();
  for (const std::string& group : row.participants.groups) entry.bytes += group.size();
  bytes_ += entry.bytes;
}

void TransactionSet::queue_write(Entry& entry) {
  entry.has_unwritten_completion = false;
  if (std::exchange(entry.last_write, next_write_) != next_write_) changed_.push_back(&entry);
}

void TransactionSet::change(Entry& entry, TransactionTime now) {
  entry.row.finished = is_unfinished(entry.row.state) ? model::kNoTimestamp : now.wall;
  entry.needed_write = next_write_;
  account(entry);
  queue_write(entry);
}

void TransactionSet::set_deadline(Entry& entry, Millis deadline) {
  entry.deadline = deadline;
  next_deadline_ = std::min(next_deadline_, deadline);
}

void TransactionSet::decide(Entry& entry, bool commits, TransactionTime now) {
  STROM_CHECK(entry.row.state == TransactionState::kOngoing, "a transaction was decided twice");
  entry.row.state = commits ? TransactionState::kPrepareCommit : TransactionState::kPrepareAbort;
  entry.deadline = Millis::max();
  decided_.push_back(&entry);
  change(entry, now);
}

void TransactionSet::fence(Entry& entry, std::optional<model::Producer> previous, TransactionTime now) {
  entry.row.previous = previous;
  ++entry.row.producer.epoch;
  entry.row.marker = entry.row.producer;
  decide(entry, false, now);
}

void TransactionSet::wait(Entry& entry, TransactionTime now, Reply reply, decltype(Waiter::resume) resume) {
  if (entry.waiters.size() >= kMaxTransactionWaiters) return reply(kStillEnding);
  entry.waiters.push_back({now.monotonic + kMarkerPatience, std::move(reply), std::move(resume)});
}

void TransactionSet::reply_when_complete(Entry& entry, TransactionTime now, Reply reply,
                                         TransactionReply result) {
  auto finish = [this, write = entry.needed_write, result](TransactionTime, Reply waiting) mutable {
    result.is_certain = write <= stored_write_;
    waiting(result);
  };
  if (!is_prepared(entry.row.state)) return finish(now, std::move(reply));
  wait(entry, now, std::move(reply), finish);
}

std::vector<TransactionRow> TransactionSet::take_changes() {
  std::vector<TransactionRow> rows;
  rows.reserve(changed_.size());
  for (const Entry* entry : changed_) rows.push_back(entry->row);
  changed_.clear();
  ++next_write_;
  return rows;
}

std::vector<MarkerDelivery> TransactionSet::take_deliveries() {
  std::vector<MarkerDelivery> deliveries;
  std::erase_if(decided_, [&](const Entry* entry) {
    if (!is_stored(*entry)) return false;
    const TransactionRow& row = entry->row;
    deliveries.push_back(
        {row.id, {row.marker, row.number, row.state == TransactionState::kPrepareCommit}, row.participants});
    return true;
  });
  return deliveries;
}

// The completion waits for the next tick, by which a busy producer's next transaction has replaced it. If it
// is lost, the next coordinator repeats the markers, which have no second effect.
void TransactionSet::complete(const std::string& id, TransactionTime now) {
  Entry* entry = use(id, now);
  STROM_CHECK(entry != nullptr && is_prepared(entry->row.state), "a transaction was completed twice");
  TransactionRow& row = entry->row;
  const bool commits = row.state == TransactionState::kPrepareCommit;
  row.state = commits ? TransactionState::kCompleteCommit : TransactionState::kCompleteAbort;
  row.participants = {};
  row.finished = now.wall;
  entry->has_unwritten_completion = true;
  account(*entry);
  for (Waiter& waiter : std::exchange(entry->waiters, {})) waiter.resume(now, std::move(waiter.reply));
}

void TransactionSet::end_waits(Entry& entry, TransactionTime now) {
  const auto waiting = std::ranges::find_if(
      entry.waiters, [now](const Waiter& waiter) { return waiter.until > now.monotonic; });
  std::for_each(entry.waiters.begin(), waiting, [](Waiter& waiter) { waiter.reply(kStillEnding); });
  entry.waiters.erase(entry.waiters.begin(), waiting);
}

std::vector<std::string> TransactionSet::tick(TransactionTime now) {
  std::vector<std::string> timed_out;
  const auto cached =
      std::ranges::count_if(entries_, [](const auto& each) { return !is_unfinished(each.second.row.state); });
  const Millis cache_time = std::cmp_greater(cached, config_.max_cached) ? Millis(0) : kCacheTime;
  next_deadline_ = Millis::max();
  for (auto next = entries_.begin(); next != entries_.end();) {
    Entry& entry = next->second;
    if (entry.deadline <= now.monotonic) {
      timed_out.push_back(entry.row.id);
      fence(entry, entry.row.producer, now);
    }
    next_deadline_ = std::min(next_deadline_, entry.deadline);
    end_waits(entry, now);
    if (entry.has_unwritten_completion) queue_write(entry);
    const bool is_on_disk = !is_unfinished(entry.row.state) && entry.last_write <= stored_write_;
    next =
        is_on_disk && now.monotonic - entry.last_use >= cache_time ? entries_.erase(next) : std::next(next);
  }
  return timed_out;
}

void TransactionSet::abort_requests(Code error) {
  for (auto& [id, entry] : entries_) {
    for (Waiter& waiter : std::exchange(entry.waiters, {})) waiter.reply({.code = error, .is_certain = true});
  }
}

}  // namespace strom::kafka
