#include "server/groups/group_metrics.h"

#include "server/core/metrics_text.h"
#include "server/groups/coordinate.h"
#include "server/groups/group_report.h"

namespace strom::server {

using async::Task;

namespace {

constexpr size_t kTableSeriesPerGroup = 10;
// Each series repeats the ID, so a longer one would inflate every scrape.
constexpr size_t kMaxExportedGroupIdBytes = 1024;
constexpr async::Duration kGroupSampleTimeout = std::chrono::seconds(10);

struct GroupSample {
  std::vector<proto::PbGroup> exported = {};
  size_t groups = 0;
  size_t bytes = 0;
};

void render_group_tables(const GroupSample& sample, const std::string& server, MetricsText& text) {
  std::vector<std::pair<std::string, const proto::PbGroupTable*>> series;
  for (const proto::PbGroup& group : sample.exported) {
    for (const proto::PbGroupTable& table : group.tables()) {
      series.emplace_back(fmt::format("{},{},{},{}", metric_label("database", table.path().database_name()),
                                      metric_label("group", group.group_id()), server,
                                      metric_label("table", table.path().table_name())),
                          &table);
    }
  }
  text.family(
      "fluss_tabletserver_group_lag", "gauge",
      "Number of records of a table after the group's committed offsets. Absent while the leader of a "
      "bucket is unavailable.");
  for (const auto& [labels, table] : series) {
    if (table->has_lag()) text.sample(labels, static_cast<double>(table->lag()));
  }
  text.family("fluss_tabletserver_group_offsetSum", "gauge",
              "Sum of the group's committed offsets in a table. It grows as the group makes progress.");
  for (const auto& [labels, table] : series) text.sample(labels, static_cast<double>(table->offset_sum()));
  text.family(
      "fluss_tabletserver_group_outOfRangeBuckets", "gauge",
      "Number of buckets in which the group's committed offset has expired, or is past the log's end.");
  for (const auto& [labels, table] : series) {
    if (table->has_out_of_range()) text.sample(labels, table->out_of_range());
  }
}

std::string render_group_sample(const GroupSample& sample, model::ServerId id) {
  const std::string server = metric_label("server_id", fmt::to_string(id.value));
  std::string rendered;
  MetricsText text(rendered);
  text.family("fluss_tabletserver_groupCount", "gauge",
              "Number of consumer groups that this server coordinates.");
  text.sample(server, static_cast<double>(sample.groups));
  text.family("fluss_tabletserver_groupMemoryBytes", "gauge",
              "Estimated memory of the consumer groups that this server coordinates, in bytes.");
  text.sample(server, static_cast<double>(sample.bytes));
  text.family("fluss_tabletserver_omittedGroupCount", "gauge",
              "Number of consumer groups without metrics of their own because of strom.metrics.max-groups, "
              "or an ID of more than 1,024 bytes.");
  text.sample(server, static_cast<double>(sample.groups - std::min(sample.groups, sample.exported.size())));
  text.family("fluss_tabletserver_group_members", "gauge", "Number of members of a consumer group.");
  for (const proto::PbGroup& group : sample.exported)
    text.sample(metric_label("group", group.group_id()) + "," + server, group.member_count());
  render_group_tables(sample, server, text);
  return rendered;
}

}  // namespace

GroupMetrics::GroupMetrics(GroupShard& shard, size_t max_groups, MetricRegistry& registry)
    : shard_(shard),
      max_groups_(max_groups),
      collector_(std::make_shared<const MetricCollector>([published = published_](std::string& text) {
        const std::lock_guard lock(published->mutex);
        text += published->text;
      })) {
  published_->text = render_group_sample({}, shard.services.facts().server);
  registry.add_collector(collector_);
}

Task<void> GroupMetrics::run() {
  const std::chrono::seconds interval(MetricRegistry::kSampleIntervalSeconds);
  while (co_await async::sleep_for(shard_.scope.loop(), interval, &shard_.scope.stop_source()) ==
         async::WaitResult::kTimeout) {
    co_await sample();
  }
}

// A bucket whose coordinator is unavailable is left out, so that no stale lag is exported.
Task<void> GroupMetrics::sample() {
  GroupSample sample;
  size_t table_series = 0;
  for (const model::TableBucket& bucket : shard_.led_buckets()) {
    const async::Deadline deadline = shard_.scope.deadline_after(kGroupSampleTimeout);
    const auto size = co_await on_groups(
        {shard_.services, bucket, GroupConsistency::kImmediate, deadline},
        [](kafka::GroupSet& set, kafka::GroupTime) { return std::pair(set.entries().size(), set.bytes()); });
    if (!size.ok()) continue;
    auto groups = co_await summarize_groups(shard_, bucket, max_groups_ - sample.exported.size(), deadline);
    if (!groups.ok()) continue;
    sample.groups += size->first;
    sample.bytes += size->second;
    for (proto::PbGroup& group : *groups) {
      const auto tables = static_cast<size_t>(group.tables_size());
      if (group.group_id().size() > kMaxExportedGroupIdBytes) continue;
      if (table_series + tables > max_groups_ * kTableSeriesPerGroup) continue;
      table_series += tables;
      sample.exported.push_back(std::move(group));
    }
  }
  std::string text = render_group_sample(sample, shard_.services.facts().server);
  const std::lock_guard lock(published_->mutex);
  published_->text = std::move(text);
}

}  // namespace strom::server
