#include "ingest/mirror/topic_syncs.h"

#include "base/contains.h"
#include "ingest/mirror/groups_obstacles.h"

namespace strom::ingest::mirror {

namespace {

constexpr std::chrono::seconds kWaveInterval{1};

}  // namespace

void TopicSyncs::start_wave() {
  const int64_t sync = context_.supervisor.sync();
  const async::Instant now = context_.supervisor.worker().loop().now();
  if (std::exchange(begun_, sync) != sync) {
    schemas_ticket_ = context_.schemas.request_sync();
    if (next_wave_ + kWaveInterval < now) next_wave_ = now + kWaveInterval;
  }
  std::vector<Wave*> arrived;
  bool is_last = true;
  for (const auto& [name, copy] : copies_) {
    Wave& wave = waves_[name];
    // A topic ends one sync before it joins the next, so that frequent syncs cannot starve it.
    if (wave.sync == sync) continue;
    const bool joins = wave.sync == copy->synced().number && (copy->stopped() || copy->promoted() || copy->is_current());
    if (joins) arrived.push_back(&wave);
    is_last = is_last && joins;
  }
  if ((arrived.empty() && last_.sync == sync) || (!is_last && now < next_wave_)) return;
  for (const auto& [name, copy] : copies_) copy->tell_groups();
  last_ = {sync, schemas_ticket_, context_.groups.request()};
  for (Wave* wave : arrived) *wave = last_;
  next_wave_ = is_last ? async::Instant() : now + kWaveInterval;
}

// Returns nothing while the schemas or the groups are still being copied.
std::optional<model::SyncResult> TopicSyncs::outcome(const Wave& wave, std::optional<GroupObstacle> obstacle) {
  if (!context_.schemas.synced(wave.schemas_ticket)) {
    waits_for_ = context_.schemas.error().empty() ? "the schemas" : context_.schemas.error();
  } else if (obstacle && !obstacle->needs_user) {
    waits_for_ = "the consumer groups: " + obstacle->reason;
  } else {
    return model::SyncResult{wave.sync, obstacle ? std::move(obstacle->reason) : ""};
  }
  return std::nullopt;
}

void TopicSyncs::pass_group(const std::string& group, const std::set<std::string>& refused) {
  std::optional<GroupObstacle> obstacle = context_.groups.obstacle_of_group(last_.groups_request, group);
  for (const std::string& topic : context_.groups.topics_of(group)) {
    const auto copy = copies_.find(topic);
    if (copy == copies_.end() ? refused.contains(topic) : copy->second->stopped()) {
      obstacle = {fmt::format("group {} has offsets in topic {}, which is stopped", shown_group(group), topic), true};
      break;
    }
    if (copy != copies_.end() && waves_[topic].sync < last_.sync) return;
  }
  if (const auto result = outcome(last_, std::move(obstacle))) groups_[group] = *result;
}

void TopicSyncs::tick(const std::set<std::string>& refused) {
  start_wave();
  waits_for_.clear();
  for (const auto& [name, copy] : copies_) {
    const Wave& wave = waves_[name];
    if (wave.sync == copy->synced().number) continue;
    if (const auto result = outcome(wave, context_.groups.obstacle(wave.groups_request, name))) copy->set_synced(*result);
  }
  const auto orders = context_.supervisor.worker().mirror_orders();
  std::erase_if(groups_, [&](const auto& entry) { return !contains(orders->groups, entry.first); });
  for (const std::string& group : orders->groups) {
    if (groups_[group].number < last_.sync) pass_group(group, refused);
  }
}

void TopicSyncs::describe(model::MirrorReport& report) const {
  report.sync_waits_for = waits_for_;
  report.group_syncs = groups_;
}

}  // namespace strom::ingest::mirror
