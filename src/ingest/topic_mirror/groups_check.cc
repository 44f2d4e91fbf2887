// The part of a mirror's check that is about consumer groups.
#include <algorithm>
#include <set>
#include <span>

#include <fmt/ranges.h>

#include "client/groups.h"
#include "ingest/topic/topic_filter.h"
#include "ingest/topic_mirror/groups.h"
#include "ingest/topic_mirror/groups_obstacles.h"
#include "ingest/topic_mirror/groups_report.h"
#include "ingest/worker.h"

namespace strom::ingest::topic_mirror {

using async::Task;

namespace {

// The check has little time, and its result is one line.
constexpr size_t kMaxCheckedGroups = 1000;
constexpr size_t kMaxFindingsPerGroupCode = 20;
constexpr size_t kMaxNamesInGroupFinding = 10;
constexpr async::Duration kLocalGroupsTimeout = std::chrono::seconds(5);

struct GroupSurvey {
  std::optional<Error> failure = {};
  std::vector<std::string> unselected = {};
  std::vector<ListedGroup> selected = {};
  std::vector<Result<GroupReading>> readings = {};  // of the first of `selected`
};

GroupSurvey survey_groups(const topic::KafkaProperties& properties, const topic::TopicFilter& filter) {
  GroupSource source(properties);
  GroupListing listing = source.list(true);
  GroupSurvey survey{std::move(listing.failure)};
  for (ListedGroup& group : listing.groups) {
    if (filter.selects(group.id)) {
      survey.selected.push_back(std::move(group));
    } else {
      survey.unselected.push_back(shown_group(group.id));
    }
  }
  const auto is_unreachable = [](const Result<GroupReading>& one) {
    return one.code() == ErrorCode::kNetwork;
  };
  while (survey.readings.size() < std::min(survey.selected.size(), kMaxCheckedGroups) &&
         std::ranges::none_of(survey.readings, is_unreachable)) {
    std::vector<std::string> ids;
    for (size_t i = survey.readings.size();
         i < survey.selected.size() && ids.size() < GroupSource::kGroupsAtOnce; ++i)
      ids.push_back(survey.selected[i].id);
    for (Result<GroupReading>& reading : source.read(ids)) survey.readings.push_back(std::move(reading));
  }
  return survey;
}

std::string first_few_names(std::span<const std::string> names) {
  const size_t shown = std::min(names.size(), kMaxNamesInGroupFinding);
  return fmt::format("{}{}", fmt::join(names.first(shown), ", "),
                     shown < names.size() ? fmt::format(" and {} more", names.size() - shown) : "");
}

class GroupPlanner {
 public:
  GroupPlanner(model::MirrorPlan& plan, const std::vector<std::string>& topics,
               const std::vector<client::GroupInfo>& local)
      : plan_(plan), topics_(topics.begin(), topics.end()) {
    for (const client::GroupInfo& group : local) {
      for (const client::GroupTable& table : group.tables) {
        if (!table.moved.has_value()) own_[{group.id, table.topic}] = table.path.to_string();
        if (table.moved.value_or(false)) moved_.emplace(group.id, table.topic);
      }
      if (std::ranges::none_of(group.tables, [](const auto& table) { return table.moved.has_value(); }))
        existing_.insert(group.id);
    }
  }

  void add_survey(const GroupSurvey& survey, bool logs_in) {
    if (survey.failure) {
      const bool is_denied = survey.failure->code == ErrorCode::kAuthorization;
      find({"groups_unlisted", "", "failed to list the consumer groups: " + survey.failure->message,
            is_denied ? remedy_of_group_failure(*survey.failure) : "The mirror will keep retrying."});
    } else if (survey.selected.empty()) {
      find({"groups_none", "", "no consumer group matches --groups yet",
            "Check that it matches whole names. It is a regular expression, so separate names with |."});
    }
    if (logs_in) {
      find({"groups_of_login", "",
            fmt::format("the source lists only the consumer groups that the login may describe, which are {}",
                        survey.selected.size() + survey.unselected.size()),
            "If groups are missing, grant the login DESCRIBE on them."});
    }
    if (!survey.unselected.empty()) {
      find({"groups_not_selected", "", "--groups leaves out " + first_few_names(survey.unselected),
            "Widen --groups if they are to move too."});
    }
    for (size_t i = 0; i < survey.readings.size(); ++i) add_group(survey.selected[i], survey.readings[i]);
    if (survey.readings.size() < survey.selected.size()) {
      find({"groups_not_checked", "",
            fmt::format("{} more consumer groups will be copied, but were not checked",
                        survey.selected.size() - survey.readings.size()),
            "`strom ingest status` will warn of those that need attention."});
    }
    for (const auto& [code, count] : counts_) {
      if (count <= kMaxFindingsPerGroupCode) continue;
      plan_.findings.push_back(
          {code, "",
           fmt::format("{} more groups have the finding {}", count - kMaxFindingsPerGroupCode, code),
           "The list of groups of --dry-run has a note for each."});
    }
  }

 private:
  void add_group(const ListedGroup& listed, const Result<GroupReading>& reading) {
    model::PlannedGroup group{shown_group(listed.id), listed.type};
    if (!reading.ok()) {
      const bool is_denied = reading.code() == ErrorCode::kAuthorization;
      note(group, "group_unreadable", "failed to read its offsets: " + reading.error().message,
           is_denied ? remedy_of_group_failure(reading.error()) : "The mirror will keep retrying.");
    } else if (listed.type == group_type::kStreamsOrShare && reading->topics.empty()) {
      note(group, "share_group", "it is a share group, or a Streams group that has not committed yet",
           "Strom has no share groups. Let its consumers finish in the source, or use a consumer group.");
    } else {
      add_offsets(listed, *reading, group);
    }
    if (group.topics.empty()) group.action = "skip";
    if (group.topics.empty() && group.note.empty()) group.note = "it has no committed offsets yet";
    plan_.groups.push_back(std::move(group));
  }

  void add_offsets(const ListedGroup& listed, const GroupReading& reading, model::PlannedGroup& group) {
    std::vector<std::string> others;
    std::vector<std::string> moved;
    std::vector<std::string> used;
    std::vector<std::string> used_tables;
    bool has_large_metadata = false;
    for (const auto& [name, offsets] : reading.topics) {
      if (!topics_.contains(name)) {
        others.push_back(name);
      } else if (moved_.contains({listed.id, name})) {
        moved.push_back(name);
      } else if (const auto own = own_.find({listed.id, name}); own != own_.end()) {
        used.push_back(name);
        used_tables.push_back(own->second);
      } else {
        group.topics.push_back(name);
        for (const auto& [partition, committed] : offsets)
          has_large_metadata =
              has_large_metadata || committed.metadata.size() > client::kMaxCopiedMetadataBytes;
      }
    }
    // This is no finding, since copying its offsets again would rewind a running group.
    if (!moved.empty()) group.note = "it has moved here in " + first_few_names(moved);
    if (listed.type == group_type::kStreamsOrShare) {
      group.type = "streams";
      note(group, "streams_protocol", "it uses group.protocol=streams, which Strom does not support",
           "Start the application here with group.protocol=classic. It keeps its offsets and its state.");
    }
    if (!others.empty()) {
      note(group, "group_other_topics",
           "its offsets in topics that are not selected are not copied: " + first_few_names(others),
           "Add those topics to --topics, or mirror them with another pipeline that selects the group.");
    }
    if (!used.empty()) {
      note(group, "group_exists",
           "it has offsets of its own in this cluster, which stay: " + first_few_names(used),
           "To copy the source's instead, run `" + command_to_copy_again(listed.id, used_tables) + "`.");
    } else if (existing_.contains(listed.id) && !group.topics.empty()) {
      note(group, "group_exists", "this cluster has a group with that ID, which gets the copied offsets too",
           "If that is another application, give one of them another group.id.");
    }
    if (has_large_metadata) {
      note(group, "group_metadata",
           fmt::format("metadata of more than {} bytes is left out of its offsets",
                       client::kMaxCopiedMetadataBytes),
           "Check that the application can start without it, and have it commit less.");
    }
  }

  void note(model::PlannedGroup& group, std::string code, std::string message, std::string remedy) {
    group.note += (group.note.empty() ? "" : "; ") + message;
    find({std::move(code), "group " + group.id, std::move(message), std::move(remedy)});
  }

  void find(model::MirrorFinding finding) {
    if (++counts_[finding.code] <= kMaxFindingsPerGroupCode) plan_.findings.push_back(std::move(finding));
  }

  model::MirrorPlan& plan_;
  const std::set<std::string> topics_;
  std::map<std::pair<std::string, std::string>, std::string> own_;  // tables, by local group and topic
  std::set<std::pair<std::string, std::string>> moved_;             // local groups and topics
  std::set<std::string> existing_;                                  // local groups without copied offsets
  std::map<std::string, size_t> counts_;                            // of findings, by code
};

}  // namespace

Task<Status> check_groups(Worker& worker, std::vector<std::string> topics, model::IngestJobResult& result) {
  const std::string pattern = worker.pipeline().setting(model::pipeline_setting::kGroups);
  if (pattern.empty()) {
    model::MirrorPlan plan = *result.mirror;
    plan.findings.push_back({"no_groups", "", "no offsets of consumer groups are copied",
                             "Add --groups '.*' if consumers are to continue here where they stopped."});
    result.mirror.set(std::move(plan));
    co_return Status();
  }
  const topic::TopicFilter filter = STROM_CO_TRY(topic::TopicFilter::of_groups(pattern));
  const topic::KafkaProperties properties =
      STROM_CO_TRY(topic::read_kafka_properties(worker.pipeline(), worker.options()));
  const auto thread = worker.connection().runtime().make_writer("ingest-groups");
  const GroupSurvey survey =
      co_await async::run_on(*thread, worker.loop(), [&] { return survey_groups(properties, filter); });
  const auto local = co_await client::list_groups(worker.connection(),
                                                  async::Deadline::after(worker.loop(), kLocalGroupsTimeout));
  model::MirrorPlan plan = *result.mirror;
  GroupPlanner planner(plan, topics, local.ok() ? *local : std::vector<client::GroupInfo>());
  planner.add_survey(survey, properties.contains("sasl.username") || properties.contains("ssl.key.location"));
  if (!local.ok()) {
    plan.findings.push_back({"groups_not_checked", "",
                             "failed to list the consumer groups of this cluster: " + local.error().message,
                             "`strom ingest status` will warn of groups that exist on both sides."});
  }
  result.mirror.set(std::move(plan));
  co_return Status();
}

}  // namespace strom::ingest::topic_mirror
