#include "ingest/syncs.h"

namespace strom::ingest {

namespace {

constexpr std::chrono::seconds kPartialInterval{1};

}  // namespace

// Most syncs end within the interval, and then cost one checkpoint.
void Syncs::set_listed(int64_t sync) {
  STROM_CHECK(sync >= listed_, "syncs begin in their order");
  if (confirmed_.all == std::exchange(listed_, sync)) next_checkpoint_ = worker_.loop().now() + kPartialInterval;
}

bool Syncs::needs_checkpoint(const std::vector<model::IngestTableReport>& targets) {
  if (confirmed_.all == listed_) return false;
  reached_ = {.all = listed_};
  for (const model::IngestTableReport& target : targets) {
    STROM_CHECK(target.sync.number <= listed_, "{} has reached a sync that has not begun", target.source);
    reached_.by_source[target.source] = target.sync;
    reached_.all = std::min(reached_.all, target.sync.number);
  }
  const async::Instant now = worker_.loop().now();
  if (reached_.all <= confirmed_.all && (now < next_checkpoint_ || reached_.by_source == confirmed_.by_source)) return false;
  next_checkpoint_ = now + kPartialInterval;
  return true;
}

void Syncs::confirm() {
  reached_.all = std::max(reached_.all, confirmed_.all);
  confirmed_ = std::move(reached_);
  worker_.report_now();
}

void Syncs::publish(std::vector<model::IngestTableReport> targets) {
  for (model::IngestTableReport& target : targets) {
    const auto found = confirmed_.by_source.find(target.source);
    target.sync = found == confirmed_.by_source.end() ? model::SyncResult() : found->second;
  }
  worker_.report().tables = std::move(targets);
  worker_.report().listed_sync = listed_;
  worker_.reach_sync(confirmed_.all);
}

}  // namespace strom::ingest
