#include "ingest/syncs.h"

namespace strom::ingest {

namespace {

// Progress that only some targets have made is stored this often.
constexpr std::chrono::seconds kPartialInterval{1};

bool is_stopped(const model::IngestTableReport& target) {
  return target.state == model::IngestTableState::kStopped;
}

}  // namespace

// Most syncs end within kPartialInterval, and then cost one checkpoint.
void Syncs::set_listed(int64_t sync) {
  STROM_CHECK(sync >= listed_, "syncs begin in their order");
  if (confirmed_.all == std::exchange(listed_, sync))
    next_checkpoint_ = worker_.loop().now() + kPartialInterval;
}

bool Syncs::needs_checkpoint(const std::vector<model::IngestTableReport>& targets) {
  const auto is_confirmed = [this](const model::IngestTableReport& target) {
    const auto found = confirmed_.by_table.find(target.table);
    return is_stopped(target) || (found != confirmed_.by_table.end() && found->second.number == listed_);
  };
  if (listed_ == 0 || (confirmed_.all == listed_ && std::ranges::all_of(targets, is_confirmed))) return false;
  reached_ = {.all = listed_};
  for (const model::IngestTableReport& target : targets) {
    STROM_CHECK(target.sync.number <= listed_, "{} has reached a sync that has not begun", target.source);
    if (!is_stopped(target)) reached_.by_table[target.table] = target.sync;
    reached_.all = std::min(reached_.all, target.sync.number);
  }
  const async::Instant now = worker_.loop().now();
  if (reached_.all <= confirmed_.all && (now < next_checkpoint_ || reached_.by_table == confirmed_.by_table))
    return false;
  next_checkpoint_ = now + kPartialInterval;
  return true;
}

void Syncs::confirm() {
  confirmed_ = std::move(reached_);
  worker_.report_now();
}

int64_t Syncs::publish(std::vector<model::IngestTableReport> targets, int64_t limit) {
  int64_t all = std::min(confirmed_.all, limit);
  for (model::IngestTableReport& target : targets) {
    const auto found = confirmed_.by_table.find(target.table);
    // A target that has begun anew has lost its progress.
    const bool holds = found != confirmed_.by_table.end() && target.sync.number >= found->second.number;
    if (!is_stopped(target)) target.sync = holds ? found->second : model::SyncResult();
    all = std::min(all, target.sync.number);
  }
  worker_.report().tables = std::move(targets);
  worker_.report().listed_sync = listed_;
  worker_.reach_sync(all);
  return all;
}

}  // namespace strom::ingest
