#include "replica/fetch_wait.h"

#include <algorithm>
#include <array>
#include <unordered_map>

namespace strom::replica {

using async::Task;

// Touched on `loop` only; other shards hold it to post to it.
struct FetchWaits::Known {
  struct Bucket {
    model::Offset high_watermark;
    model::Offset end;
    model::Offset last_stable;
    model::LeaderEpoch epoch;
    std::vector<async::WaitList*> waiting = {};
  };
  using Buckets = std::unordered_map<model::TableBucket, Bucket>;

  Buckets& of(Replica::Reader reader) { return buckets[static_cast<size_t>(reader)]; }

  Bucket* find(const FetchPosition& position) {
    Buckets& all = of(position.known_watermark ? Replica::Reader::kFollower : Replica::Reader::kClient);
    const auto found = all.find(position.bucket);
    return found == all.end() ? nullptr : &found->second;
  }

  bool has_news(const FetchPosition& position) {
    const Bucket* bucket = find(position);
    if (bucket == nullptr) return true;
    if (!position.known_watermark) return bucket->high_watermark > position.next;
    return bucket->end > position.next || bucket->high_watermark > *position.known_watermark;
  }

  void forget(Replica::Reader reader, const model::TableBucket& bucket) {
    const auto node = of(reader).extract(bucket);
    if (node.empty()) return;
    for (async::WaitList* list : node.mapped().waiting) list->notify_all();
  }

  template <class Work>
  void run(Work work) {
    if (loop.is_current()) return work();
    loop.post(std::move(work));
  }

  async::EventLoop& loop;
  std::array<Buckets, 2> buckets = {};
  async::StopSource closed = {};
};

FetchWaits::FetchWaits(async::EventLoop& loop) : known_(std::make_shared<Known>(loop)) {}

void FetchWaits::Address::watch(Replica& replica, Replica::Reader reader, bool has_served) const {
  if (!replica.is_leader() && !(has_served && replica.next_copy())) return;
  const model::TableBucket bucket = replica.bucket();
  auto changed = [known = known_, reader, bucket] {
    known->run([known, reader, bucket] { known->forget(reader, bucket); });
  };
  if (!replica.watch(known_.get(), reader, std::move(changed))) return;
  known_->run([known = known_, reader, bucket, watermark = replica.high_watermark(),
               end = replica.log().end_offset(), stable = replica.readable_end(),
               epoch = replica.leader_epoch()] {
    known->of(reader).try_emplace(bucket, watermark, end, stable, epoch);
  });
}

bool FetchWaits::is_idle_at(const model::TableBucket& bucket, model::Offset offset,
                            std::optional<model::LeaderEpoch> epoch) const {
  const Known::Bucket* known = known_->find({bucket, offset});
  return known != nullptr && known->high_watermark == offset && known->last_stable == offset &&
         (!epoch || *epoch == known->epoch);
}

Task<bool> FetchWaits::wait(std::vector<FetchPosition> positions, async::Deadline deadline) {
  Known& known = *known_;
  if (known.closed.stop_requested()) co_return false;
  if (std::ranges::any_of(positions, [&](const FetchPosition& one) { return known.has_news(one); }))
    co_return true;
  async::WaitList woken(known.loop);
  for (const FetchPosition& position : positions) known.find(position)->waiting.push_back(&woken);
  async::StopCallback on_close;
  on_close.arm(&known.closed, [](void* list) { static_cast<async::WaitList*>(list)->notify_all(); }, &woken);
  const async::WaitResult result = co_await woken.wait(deadline);
  for (const FetchPosition& position : positions) {
    if (Known::Bucket* bucket = known.find(position)) std::erase(bucket->waiting, &woken);
  }
  co_return result == async::WaitResult::kReady && !known.closed.stop_requested();
}

Task<bool> FetchWaits::wait(ChangedBuckets& changed, async::Deadline deadline) {
  Known& known = *known_;
  if (known.closed.stop_requested()) co_return false;
  const auto woken = std::make_shared<async::WaitList>(known.loop);
  if (!changed.set_waiter(woken)) co_return true;
  async::StopCallback on_close;
  on_close.arm(
      &known.closed, [](void* list) { static_cast<async::WaitList*>(list)->notify_all(); }, woken.get());
  const async::WaitResult result = co_await woken->wait(deadline);
  changed.set_waiter(nullptr);
  co_return result == async::WaitResult::kReady && !known.closed.stop_requested();
}

void FetchWaits::cancel_all() { known_->closed.request_stop(); }

}  // namespace strom::replica
