#include "replica/changed_buckets.h"

#include <algorithm>
#include <utility>

namespace strom::replica {

namespace {

void notify_on_its_loop(std::shared_ptr<async::WaitList> waiter) {
  if (waiter == nullptr) return;
  async::EventLoop& loop = waiter->loop();
  if (loop.is_current()) return waiter->notify_all();
  loop.post([waiter = std::move(waiter)] { waiter->notify_all(); });
}

}  // namespace

void ChangedBuckets::add(const model::TableBucket& bucket) {
  std::unique_lock lock(mutex_);
  if (closed_) return;
  buckets_.push_back(bucket);
  auto waiter = std::exchange(waiter_, nullptr);
  lock.unlock();
  notify_on_its_loop(std::move(waiter));
}

std::vector<model::TableBucket> ChangedBuckets::take() {
  const std::lock_guard lock(mutex_);
  return std::exchange(buckets_, {});
}

bool ChangedBuckets::set_waiter(std::shared_ptr<async::WaitList> waiter) {
  const std::lock_guard lock(mutex_);
  const bool must_wait = !closed_ && buckets_.empty();
  waiter_ = must_wait ? std::move(waiter) : nullptr;
  return must_wait;
}

void ChangedBuckets::close() {
  std::unique_lock lock(mutex_);
  closed_ = true;
  buckets_ = std::vector<model::TableBucket>();
  auto waiter = std::exchange(waiter_, nullptr);
  lock.unlock();
  notify_on_its_loop(std::move(waiter));
}

// A thread that sees the new request also sees the pause before it.
void ChangedBuckets::note_request(async::Instant now) {
  if (now - last_request() > silence_) steady_since_.store(now.ns);
  last_request_.store(now.ns);
}

void Subscription::end() {
  if (!has_ended()) ended_at_.store(session_->last_request().ns);
}

// The session ends its subscriptions before it notes the request, so they are read in the opposite order.
async::Instant Subscription::last_fetch() const {
  const async::Instant last_request = session_->last_request();
  return std::min(last_request, async::Instant{ended_at_.load()});
}

void Subscribers::arm(const std::shared_ptr<Subscription>& subscription) {
  subscription->is_armed_ = true;
  if (std::exchange(subscription->is_listed_, true)) return;
  // Sessions come and go while a bucket stays quiet. Their subscriptions are removed before the list grows.
  if (listed_.size() == listed_.capacity()) {
    std::erase_if(listed_, [](const auto& listed) { return listed->has_ended(); });
    listed_.reserve(2 * listed_.size());
  }
  listed_.push_back(subscription);
}

void Subscribers::notify() {
  for (const auto& subscription : listed_) {
    subscription->is_listed_ = false;
    if (std::exchange(subscription->is_armed_, false) && !subscription->has_ended())
      subscription->session_->add(subscription->bucket_);
  }
  listed_.clear();
}

}  // namespace strom::replica
