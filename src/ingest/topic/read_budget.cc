#include "ingest/topic/read_budget.h"

#include <algorithm>

namespace strom::ingest::topic {

namespace {

constexpr size_t kMaxPrefetchBytes = 16 << 20;
constexpr size_t kMinShareBytes = 8 << 10;
constexpr Millis kLongestTurn{1000};
constexpr Millis kLongestStall{500};

}  // namespace

// The turns get about half of the bytes, the other inboxes a quarter, and their prefetching and the shares an
// eighth each.
ReadBudget::ReadBudget(size_t bytes)
    : bytes_(bytes),
      prefetch_bytes_(std::min(bytes / 8, kMaxPrefetchBytes)),
      max_turns_(bytes / (4 * prefetch_bytes_)) {}

size_t ReadBudget::share_bytes() const {
  return std::clamp(bytes_ / 8 / std::max<size_t>(inboxes_.size(), 2), kMinShareBytes, kFetchBytes);
}

void ReadBudget::enforce() {
  const auto shared = [](const Inbox* one) { return one->state_ == Inbox::State::kShared ? one->bytes_ : 0; };
  while (shared_bytes_ > bytes_ / 4) std::ranges::max(inboxes_, {}, shared)->await_turn();
}

Inbox::Inbox(ReadBudget& budget, std::function<void()> stop) : budget_(budget), stop_(std::move(stop)) {
  budget_.inboxes_.push_back(this);
}

Inbox::~Inbox() {
  STROM_CHECK(state_ == State::kStopped, "the reader of a topic was not closed");
  std::erase(budget_.inboxes_, this);
}

void Inbox::enter(State state) {
  if (state_ == State::kShared) budget_.shared_bytes_ -= bytes_;
  if (state_ == State::kShared || state_ == State::kTurn) stop_();
  std::erase(budget_.waiting_, this);
  std::erase(budget_.turns_, this);
  state_ = state;
  if (state == State::kWaiting) budget_.waiting_.push_back(this);
  if (state == State::kTurn || state == State::kEndingTurn) budget_.turns_.push_back(this);
}

void Inbox::open(const std::vector<PartitionState>& partitions) {
  next_.clear();
  for (const PartitionState& partition : partitions) next_.push_back(partition.next);
}

void Inbox::close() {
  enter(State::kStopped);
  entries_.clear();
  bytes_ = 0;
}

// A topic that is not polling keeps its place, but is passed over.
bool Inbox::is_next(async::Instant now) {
  const auto stalled = std::ranges::find_if(budget_.turns_, [&](const Inbox* one) {
    return one->busy_since_ && now - *one->busy_since_ >= kLongestStall;
  });
  if (budget_.turns_.size() == budget_.max_turns_ && stalled != budget_.turns_.end())
    (*stalled)->await_turn();
  size_t free = budget_.max_turns_ - budget_.turns_.size();
  for (auto earlier = budget_.waiting_.begin(); free > 0 && *earlier != this; ++earlier) {
    if (!(*earlier)->busy_since_) --free;
  }
  return free > 0;
}

bool Inbox::begin_poll(async::Instant now) {
  busy_since_.reset();
  if (state_ == State::kStopped && empty()) {
    enter(has_backlog_ ? State::kWaiting : State::kShared);
    if (!has_backlog_) return true;
  }
  if (state_ != State::kWaiting || !is_next(now)) return false;
  enter(State::kTurn);
  turn_start_ = now;
  turn_bytes_ = 0;
  return true;
}

void Inbox::push(Entry entry) {
  STROM_CHECK(state_ == State::kShared || state_ == State::kTurn, "a topic that does not fetch got a record");
  bytes_ += entry.bytes();
  (has_turn() ? turn_bytes_ : budget_.shared_bytes_) += entry.bytes();
  entries_.push_back(std::move(entry));
}

void Inbox::add(Message message) { push({std::move(message)}); }

void Inbox::reach(int32_t partition, int64_t offset) {
  if (offset > next_[partition]) push({{partition, offset}, false});
}

Fetched Inbox::take(async::Instant now) {
  busy_since_ = now;
  Fetched fetched{.waits = state_ != State::kShared && state_ != State::kTurn};
  const size_t share = budget_.share_bytes();
  size_t taken = 0;
  for (; !empty() && taken < share; entries_.pop_front()) {
    auto& [message, is_record] = entries_.front();
    taken += entries_.front().bytes();
    int64_t& next = next_[message.partition];
    next = std::max(next, message.offset + (is_record ? 1 : 0));
    if (is_record) {
      fetched.messages.push_back(std::move(message));
    } else {
      fetched.reached[message.partition] = message.offset;
    }
    dropped_all_ = false;
  }
  bytes_ -= taken;
  if (state_ == State::kShared) budget_.shared_bytes_ -= taken;
  if (state_ == State::kEndingTurn && empty()) enter(State::kStopped);
  return fetched;
}

void Inbox::await_turn() {
  enter(State::kStopped);
  has_backlog_ = true;
  // A record that exceeds the share is dropped only once, so the topic advances even if its turns are short.
  const size_t kept = dropped_all_ ? 1 : 0;
  for (const size_t share = budget_.share_bytes(); bytes_ > share && entries_.size() > kept;
       entries_.pop_back())
    bytes_ -= entries_.back().bytes();
  entries_.shrink_to_fit();
  dropped_all_ = empty();
}

bool Inbox::turn_is_over(async::Instant now, bool caught_up) const {
  return has_turn() && !budget_.waiting_.empty() &&
         (caught_up || turn_bytes_ >= budget_.prefetch_bytes_ || now - turn_start_ >= kLongestTurn);
}

void Inbox::end_turn(bool caught_up) {
  has_backlog_ = !caught_up && turn_bytes_ >= budget_.share_bytes();
  enter(State::kEndingTurn);
}

}  // namespace strom::ingest::topic
