#include "ingest/topic_mirror/topic_syncs.h"

#include "base/contains.h"
#include "ingest/topic_mirror/groups_obstacles.h"

namespace strom::ingest::topic_mirror {

namespace {

constexpr std::chrono::seconds kWaveInterval{1};

}  // namespace

void TopicSyncs::seek_records(int64_t sync) {
  for (const auto& [name, copy] : copies_) {
    Topic& topic = topics_[name];
    if (copy->stopped()) continue;
    if (topic.records < topic.sought && (copy->promoted() || copy->is_current()))
      topic.records = topic.sought;
    if (topic.records < topic.sought || topic.sought >= sync) continue;
    topic.sought = sync;
    if (!copy->promoted()) copy->refresh();
  }
}

void TopicSyncs::tick() {
  const int64_t sync = context_.supervisor.sync();
  if (std::exchange(begun_, sync) != sync) {
    schemas_ticket_ = context_.schemas.request_sync();
    const async::Instant now = context_.supervisor.worker().loop().now();
    if (next_wave_ + kWaveInterval < now) next_wave_ = now + kWaveInterval;
  }
  if (const auto orders = context_.supervisor.worker().mirror_orders();
      std::exchange(orders_version_, orders->version) != orders->version) {
    std::erase_if(groups_, [&](const auto& entry) { return !contains(orders->groups, entry.first); });
    for (const std::string& group : orders->groups) groups_.try_emplace(group);
  }
  seek_records(sync);
  waits_for_.clear();
  std::vector<Waiter*> ready;
  bool is_last = true;
  for (const auto& [name, copy] : copies_) {
    Topic& topic = topics_[name];
    Waiter& waiter = topic.waiter;
    if (copy->stopped()) {
      // Its groups are not copied meanwhile, and a resync drops its records.
      topic = {};
      copy->set_synced({});
      continue;
    }
    is_last = is_last && topic.records >= sync;
    if (!waiter.is_open()) waiter.goal = std::min(topic.records, sync);
    if (!waiter.is_open()) continue;
    if (!waiter.wave) {
      ready.push_back(&waiter);
      continue;
    }
    finish(waiter, context_.groups.obstacle(waiter.wave->groups_request, name));
    copy->set_synced(waiter.result);
  }
  for (auto& [group, waiter] : groups_) {
    if (!waiter.is_open()) waiter.goal = sync;
    if (!waiter.is_open()) continue;
    if (!is_ready(group, waiter)) {
      waiter.wave.reset();
    } else if (waiter.wave) {
      finish(waiter, obstacle_of(group, *waiter.wave));
    } else {
      ready.push_back(&waiter);
    }
  }
  if (!common_.is_open()) common_.goal = sync;
  if (!copies_.empty()) {
    common_ = {sync, std::nullopt, {sync}};
  } else if (common_.wave) {
    finish(common_, context_.groups.obstacle(common_.wave->groups_request, ""));
  } else if (common_.is_open()) {
    ready.push_back(&common_);
  }
  start_wave(ready, is_last);
}

// Returns whether the topics of a group have their records. The waiter gets the error that one of them
// retries.
bool TopicSyncs::is_ready(const std::string& group, Waiter& waiter) {
  bool has_records = true;
  waiter.result.retrying.clear();
  for (const std::string& name : context_.groups.topics_of(group)) {
    const auto copy = copies_.find(name);
    if (copy == copies_.end() || copy->second->stopped()) continue;
    copy->second->tell_groups();
    if (topics_[name].records >= waiter.goal) continue;
    has_records = false;
    if (!copy->second->trouble().empty())
      waiter.result.retrying = fmt::format("topic {}: {}", name, copy->second->trouble());
  }
  return has_records;
}

void TopicSyncs::start_wave(const std::vector<Waiter*>& ready, bool is_last) {
  const async::Instant now = context_.supervisor.worker().loop().now();
  if (ready.empty() || (!is_last && now < next_wave_)) return;
  for (const auto& [name, copy] : copies_) copy->tell_groups();
  const Wave wave{schemas_ticket_, context_.groups.request()};
  for (Waiter* waiter : ready) waiter->wave = wave;
  next_wave_ = is_last ? async::Instant() : now + kWaveInterval;
}

// Does nothing while the schemas or the groups are still being copied.
void TopicSyncs::finish(Waiter& waiter, std::optional<GroupObstacle> obstacle) {
  if (!context_.schemas.synced(waiter.wave->schemas_ticket)) {
    waits_for_ = context_.schemas.error().empty() ? "the schemas" : context_.schemas.error();
  } else if (obstacle && !obstacle->needs_user) {
    waits_for_ = "the consumer groups: " + obstacle->reason;
  } else {
    waiter = {waiter.goal, std::nullopt, {waiter.goal, obstacle ? std::move(obstacle->reason) : ""}};
  }
}

std::optional<GroupObstacle> TopicSyncs::obstacle_of(const std::string& group, const Wave& wave) const {
  const std::vector<std::string> topics = context_.groups.topics_of(group);
  for (const std::string& topic : topics) {
    const auto copy = copies_.find(topic);
    if (copy == copies_.end() ? !is_left_out_(topic) : !copy->second->stopped()) continue;
    return GroupObstacle{fmt::format("group {} has offsets in topic {}, which is stopped or left out",
                                     shown_group(group), topic),
                         true};
  }
  std::optional<GroupObstacle> found = context_.groups.obstacle_of_group(wave.groups_request, group);
  const auto is_mirrored = [this](const std::string& topic) {
    return copies_.contains(topic) || is_selected_(topic);
  };
  if (found || topics.empty() || std::ranges::any_of(topics, is_mirrored)) return found;
  return GroupObstacle{
      fmt::format("group {} has offsets only in topics that the pipeline does not mirror, such as {}. "
                  "Check --exclude, or give `strom ingest alter` the whole list of --topics",
                  shown_group(group), topics.front()),
      true};
}

void TopicSyncs::describe(model::MirrorReport& report) const {
  report.sync_waits_for = waits_for_;
  for (const auto& [group, waiter] : groups_) report.group_syncs[group] = waiter.result;
}

}  // namespace strom::ingest::topic_mirror
