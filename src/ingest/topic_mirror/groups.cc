#include "ingest/topic_mirror/groups.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "async/worker.h"
#include "base/display_text.h"
#include "base/logging.h"
#include "client/groups.h"
#include "ingest/topic/topic_filter.h"
#include "ingest/topic_mirror/groups_obstacles.h"
#include "ingest/topic_mirror/groups_report.h"
#include "ingest/worker.h"

namespace strom::ingest::topic_mirror {

using async::Task;

namespace {

constexpr async::Duration kGroupRoundInterval = std::chrono::seconds(5);
constexpr async::Duration kThoroughListingInterval = std::chrono::minutes(1);
constexpr async::Duration kGroupListingPause = std::chrono::seconds(1);
constexpr async::Duration kGroupTick = std::chrono::milliseconds(100);
// This exceeds a server's wait for a group's coordinator.
constexpr async::Duration kGroupCopyTimeout = std::chrono::seconds(20);

class NoGroups final : public GroupMirror {
 public:
  Task<void> run() override { co_return; }
  void stop() override {}
  void set_topic(const std::string&, GroupTopic) override {}
  void remove_topic(const std::string&) override {}
  int64_t request() override { return 1; }
  std::optional<GroupObstacle> obstacle(int64_t, std::string_view) const override { return std::nullopt; }
  void report(model::PipelineReport&) const override {}
};

struct GroupsAsRead {
  std::vector<Result<GroupReading>> readings;
  SourceWatermarks watermarks = {};
};

GroupsAsRead read_groups_and_ends(GroupSource& source, const std::vector<std::string>& groups,
                                  const std::map<std::string, size_t>& topics) {
  GroupsAsRead read{source.read(groups)};
  for (const auto& [name, partitions] : topics) {
    Result<std::vector<int64_t>> ends = source.high_watermarks(name, partitions);
    if (!ends.ok()) break;  // The groups only wait longer.
    read.watermarks[name] = *std::move(ends);
  }
  return read;
}

class SelectedGroups final : public GroupMirror {
 public:
  SelectedGroups(Worker& worker, topic::TopicFilter filter, topic::KafkaProperties properties)
      : worker_(worker),
        filter_(std::move(filter)),
        source_(std::make_unique<GroupSource>(std::move(properties))),
        thread_(worker.connection().runtime().make_writer("ingest-groups")),
        wake_(worker.loop()) {}

  Task<void> run() override {
    while (!stopping()) {
      const bool is_round = now() >= next_round_;
      const model::Timestamp began(worker_.wall_ms());
      if (is_round) next_round_ = now() + kGroupRoundInterval;
      const bool is_requested = ledger_.listing_tried() < ledger_.last_request();
      const bool retries = ledger_.listed_request() < ledger_.last_request() && now() >= next_listing_;
      if (is_round || is_requested || retries) co_await list();
      if (is_reachable_) co_await copy(ledger_.choose(now(), is_round));
      if (is_round && !ledger_.listing_failure()) synced_ = began;
      if (ledger_.listing_tried() == ledger_.last_request())
        (void)co_await wake_.wait(async::Deadline::after(worker_.loop(), kGroupTick, &stop_));
    }
    // Closing the connections may block.
    co_await on_thread([this] { return std::exchange(source_, nullptr) != nullptr; });
  }

  void stop() override { stop_.request_stop(); }

  void set_topic(const std::string& name, GroupTopic topic) override {
    if (ledger_.set_topic(name, std::move(topic))) note_change();
  }

  void remove_topic(const std::string& name) override {
    if (ledger_.remove_topic(name)) note_change();
  }

  int64_t request() override {
    note_change();
    wake_.notify_all();
    return ledger_.request(now());
  }

  std::optional<GroupObstacle> obstacle(int64_t request, std::string_view topic) const override {
    if (!obstacles_) obstacles_.emplace(ledger_);
    return obstacles_->of(request, topic);
  }

  std::optional<GroupObstacle> obstacle_of_group(int64_t request, const std::string& group) const override {
    if (!obstacles_) obstacles_.emplace(ledger_);
    std::optional<GroupObstacle> found = obstacles_->of_group(request, group);
    if (found || (ledger_.groups().contains(group) && ledger_.groups().at(group).is_listed)) return found;
    return GroupObstacle{fmt::format("the source has no group {} that --groups selects. Check its name, "
                                     "or widen --groups with `strom ingest alter`",
                                     shown_group(group)),
                         true};
  }

  std::vector<std::string> topics_of(const std::string& group) const override {
    std::vector<std::string> topics;
    if (const auto known = ledger_.groups().find(group); known != ledger_.groups().end()) {
      for (const auto& [topic, state] : known->second.topics) topics.push_back(topic);
    }
    return topics;
  }

  void report(model::PipelineReport& report) const override {
    if (!summary_) summary_ = summarize_groups(ledger_, worker_.checkpoint().tables, now());
    model::MirrorReport mirror = *report.mirror;
    mirror.groups = summary_->groups;
    mirror.groups->synced = synced_;
    report.mirror.set(std::move(mirror));
    report.warnings.insert(report.warnings.end(), summary_->warnings.begin(), summary_->warnings.end());
  }

 private:
  async::Instant now() const { return worker_.loop().now(); }
  bool stopping() const { return stop_.stop_requested() || worker_.stopping(); }
  async::Deadline deadline() { return async::Deadline::after(worker_.loop(), kGroupCopyTimeout, &stop_); }

  template <class F, class R = std::invoke_result_t<F>>
  Task<R> on_thread(F function) {
    return async::run_on(*thread_, worker_.loop(), std::move(function));
  }

  void note_change() {
    obstacles_.reset();
    summary_.reset();
  }

  Task<void> list() {
    const int64_t request = ledger_.last_request();
    const bool thorough = ledger_.listed_request() < request || now() >= next_thorough_;
    GroupListing listing = co_await on_thread([this, thorough] { return source_->list(thorough); });
    if (thorough && !listing.failure) next_thorough_ = now() + kThoroughListingInterval;
    is_reachable_ =
        !listing.failure || !listing.groups.empty() || listing.failure->code == ErrorCode::kAuthorization;
    std::erase_if(listing.groups, [this](const ListedGroup& group) { return !filter_.selects(group.id); });
    if (!knows_stored_ && !listing.failure) {
      const Status found = co_await find_stored();
      knows_stored_ = found.ok();
      if (!found.ok())
        listing.failure = Error{ErrorCode::kNetwork, "in this cluster: " + found.error().message};
    }
    if (listing.failure && !ledger_.listing_failure() && !stopping()) {
      log_warn("ingest", "failed to list consumer groups, retrying pipeline={} reason={}",
               worker_.pipeline().name, printable(listing.failure->message));
    }
    // A refused login is not repeated faster than the rounds.
    const bool is_refused = listing.failure && listing.failure->code != ErrorCode::kNetwork;
    next_listing_ = now() + (is_refused ? kGroupRoundInterval : kGroupListingPause);
    ledger_.take_listing(listing, request);
    note_change();
  }

  // Finds the copies of earlier workers, whose groups the source may have deleted since.
  Task<Status> find_stored() {
    const auto groups = STROM_CO_TRY(co_await client::list_groups(worker_.connection(), deadline()));
    std::set<std::string_view> owned;
    for (const model::PipelineTable& target : worker_.checkpoint().tables) owned.insert(target.source);
    for (const client::GroupInfo& group : groups) {
      for (const client::GroupTable& table : group.tables) {
        if (!table.moved.value_or(true) && owned.contains(table.topic) && filter_.selects(group.id))
          ledger_.add_stored(group.id, table.topic);
      }
    }
    co_return Status();
  }

  // A new request has all groups read anyway, so it need not wait for the rest of these.
  Task<void> copy(std::vector<std::string> groups) {
    const int64_t request = ledger_.last_request();
    const bool serves_request = request > copied_request_;
    for (std::span<const std::string> left = groups; !left.empty() && !stopping();) {
      if (!serves_request && ledger_.last_request() != request) break;
      const auto batch = left.first(std::min(left.size(), GroupSource::kGroupsAtOnce));
      co_await copy_batch(std::vector(batch.begin(), batch.end()));
      left = left.subspan(batch.size());
    }
    copied_request_ = request;
  }

  Task<void> copy_batch(std::vector<std::string> groups) {
    const int64_t request = ledger_.last_request();
    const int64_t stamp = stamp_ = std::max(stamp_ + 1, worker_.wall_ms());
    const std::map<std::string, size_t> awaited = ledger_.awaited_topics(groups);
    GroupsAsRead read = co_await on_thread([&] { return read_groups_and_ends(*source_, groups, awaited); });
    std::vector<GroupVisit> visits;
    std::vector<client::GroupCopy> copies;
    for (size_t i = 0; i < groups.size(); ++i) {
      visits.push_back({groups[i], std::move(read.readings[i]), request, now()});
      ledger_.plan(visits.back());
      copies.push_back(visits.back().copy);
    }
    const auto results =
        co_await client::copy_offsets(worker_.connection(), std::move(copies), stamp, deadline());
    for (size_t i = 0; i < visits.size(); ++i) {
      ledger_.take(visits[i], results[i], read.watermarks);
      if (!results[i].ok()) continue;
      for (const auto& [table, result] : *results[i]) stamp_ = std::max(stamp_, result.stamp);
    }
    note_change();
  }

  Worker& worker_;
  const topic::TopicFilter filter_;
  std::unique_ptr<GroupSource> source_;  // is used only on `thread_`
  const std::unique_ptr<async::Worker> thread_;
  GroupLedger ledger_;
  // These are computed from `ledger_` on demand.
  mutable std::optional<GroupObstacles> obstacles_;
  mutable std::optional<GroupsSummary> summary_;
  std::optional<model::Timestamp> synced_;
  int64_t stamp_ = 0;
  int64_t copied_request_ = 0;  // the last one for which all groups were tried
  bool knows_stored_ = false;
  bool is_reachable_ = false;
  async::Instant next_round_{};
  async::Instant next_listing_{};
  async::Instant next_thorough_{};
  async::StopSource stop_;
  async::WaitList wake_;
};

}  // namespace

Result<std::unique_ptr<GroupMirror>> GroupMirror::open(Worker& worker) {
  const std::string pattern = worker.pipeline().setting(model::pipeline_setting::kGroups);
  if (pattern.empty()) return {std::make_unique<NoGroups>()};
  topic::TopicFilter filter = STROM_TRY(topic::TopicFilter::of_groups(pattern));
  topic::KafkaProperties properties =
      STROM_TRY(topic::read_kafka_properties(worker.pipeline(), worker.options()));
  return {std::make_unique<SelectedGroups>(worker, std::move(filter), std::move(properties))};
}

}  // namespace strom::ingest::topic_mirror
