#include "log/group_sync.h"

#include <algorithm>

namespace strom::log {
namespace {

// The files of one call, which threads take one at a time.
class SyncGroup {
 public:
  SyncGroup(GroupSync::Files files, GroupSync::Done done)
      : files_(std::move(files)), results_(files_.size()), done_(std::move(done)), open_(files_.size() + 1) {}

  void work() {
    for (size_t i = next_++; i < files_.size(); i = next_++) {
      results_[i] = std::exchange(files_[i], nullptr)->sync();
      leave();
    }
  }

  // Called once per file, and once by the caller when it no longer uses the GroupSync.
  void leave() {
    if (--open_ > 0) return;
    const auto failed = std::ranges::find(results_, false, &Status::ok);
    std::exchange(done_, nullptr)(failed == results_.end() ? Status() : *failed);
  }

 private:
  GroupSync::Files files_;
  std::vector<Status> results_;
  GroupSync::Done done_;
  std::atomic<size_t> next_ = 0;
  std::atomic<size_t> open_;
};

}  // namespace

GroupSync::GroupSync(async::Runtime& runtime, size_t threads) {
  workers_.reserve(threads);
  for (size_t i = 0; i < threads; ++i) workers_.push_back(runtime.make_writer("log-sync"));
}

void GroupSync::sync(Files files, Done done) {
  const size_t helpers = std::min(workers_.size(), std::max<size_t>(files.size(), 1) - 1);
  const auto group = std::make_shared<SyncGroup>(std::move(files), std::move(done));
  const size_t first = next_worker_.fetch_add(helpers, std::memory_order_relaxed);
  for (size_t i = 0; i < helpers; ++i)
    workers_[(first + i) % workers_.size()]->submit([group] { group->work(); });
  group->work();
  group->leave();
}

}  // namespace strom::log
