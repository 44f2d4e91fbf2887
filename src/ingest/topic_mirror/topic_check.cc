// The check of a mirror of topics, for `create`, `alter` and --dry-run.
#include <set>

#include "base/parse_integer.h"
#include "client/admin.h"
#include "client/cluster_id.h"
#include "ingest/topic_mirror/groups.h"
#include "ingest/topic_mirror/schemas.h"
#include "ingest/topic_mirror/source_admin.h"
#include "ingest/topic_mirror/topic_admission.h"
#include "ingest/topic_mirror/topic_settings.h"
#include "ingest/topic_mirror/topics.h"
#include "model/mirror.h"
#include "model/table_options.h"

namespace strom::ingest::topic_mirror {

using async::Task;

namespace {

// What the check reads in the source.
struct CheckedTopics {
  std::vector<TopicSurvey> selected = {};
  std::vector<std::string> internal = {};  // The patterns match these, but they are not mirrored.
  size_t acls = 0;
};

// Blocks.
Result<CheckedTopics> read_checked_topics(const Worker& worker, const std::string& own_cluster) {
  const model::Pipeline& pipeline = worker.pipeline();
  const topic::TopicFilter filter = STROM_TRY(topic::TopicFilter::make(pipeline));
  const auto admin =
      STROM_TRY(SourceAdmin::open(STROM_TRY(topic::read_kafka_properties(pipeline, worker.options()))));
  const std::vector<std::string> names = STROM_TRY(admin->list());
  if (STROM_TRY(admin->cluster_id()) == own_cluster) {
    return make_error(ErrorCode::kInvalidConfig,
                      "--from names this cluster, where each topic would be its own target; run the command "
                      "against the cluster that is to get the copies");
  }
  CheckedTopics checked;
  for (const std::string& name : names) {
    if (mirrors_topic(pipeline, filter, name)) {
      checked.selected.push_back({.name = name, .wants_settings = true});
    } else if (filter.matches(name)) {
      checked.internal.push_back(name);
    }
  }
  STROM_TRY(admin->survey(checked.selected, true));
  checked.acls = admin->count_acls();
  return checked;
}

class TopicPlanner {
 public:
  explicit TopicPlanner(Worker& worker) : worker_(worker) {
    for (const model::PipelineTable& table : worker.checkpoint().tables) owners_[table.table] = table.source;
  }

  Task<Result<model::IngestJobResult>> run(CheckedTopics source) {
    for (const TopicSurvey& survey : source.selected) STROM_CO_TRY(co_await plan_topic(survey));
    for (const std::string& name : source.internal) {
      plan_.targets.push_back({.source = name, .action = std::string(model::mirror_action::kSkip)});
      plan_.findings.push_back(internal_topic_finding(name, false).value());
    }
    if (source.selected.empty()) {
      result_.warnings.push_back({"no_topics", "no topic matches yet",
                                  "Check that --topics matches whole names, and that the login may describe "
                                  "the topics. It is a regular expression, so separate names with |."});
    }
    STROM_CO_TRY(co_await compare_replicas());
    add_cluster_findings(source.acls);
    STROM_CO_TRY(co_await check_schemas(worker_, plan_));
    result_.mirror.set(std::move(plan_));
    std::vector<std::string> names;
    names.reserve(result_.tables.size());
    for (const model::PipelineTable& table : result_.tables) names.push_back(table.source);
    STROM_CO_TRY(co_await check_groups(worker_, std::move(names), result_));
    co_return std::move(result_);
  }

 private:
  void find(const TopicSurvey& survey, std::string code, std::string message, std::string remedy) {
    plan_.findings.push_back(
        {std::move(code), "topic " + survey.name, std::move(message), std::move(remedy)});
  }

  Task<Status> plan_topic(const TopicSurvey& survey) {
    const std::string table = topic_target(worker_, survey.name).to_string();
    Admission admission{model::mirror_action::kKeep};
    // The partitions of a topic that was not described are no reason to refuse it yet.
    const size_t partitions = survey.partitions.empty() ? SIZE_MAX : survey.partitions.size();
    const CandidateTopic source{survey.name, partitions, survey.settings && survey.settings->is_mirror};
    if (const auto owner = owners_.find(table); owner == owners_.end() || owner->second != survey.name)
      admission = STROM_CO_TRY(co_await admit_new_topic(worker_, source, owners_));
    const auto count = static_cast<int32_t>(survey.partitions.size());
    model::PlannedTarget target{.source = survey.name,
                                .table = admission.action == model::mirror_action::kSkip ? "" : table,
                                .action = std::string(admission.action),
                                .source_buckets = count,
                                .buckets = count};
    if (admission.finding) {
      plan_.findings.push_back(*admission.finding);
    } else {
      result_.tables.push_back({survey.name, table});
      if (!worker_.mirror_orders()->promoted.contains(table)) {
        STROM_CO_TRY(plan_settings(survey, target));
        plan_records(survey, target);
      }
    }
    plan_.targets.push_back(std::move(target));
    co_return Status();
  }

  Status plan_settings(const TopicSurvey& survey, model::PlannedTarget& target) {
    if (!survey.settings) return {};
    TargetSettings settings =
        STROM_TRY(target_settings(survey.name, *survey.settings, worker_.pipeline().table_properties));
    std::ranges::move(settings.findings, std::back_inserter(plan_.findings));
    target.settings = kafka_settings_of(settings.descriptor);
    if (target.action != model::mirror_action::kCreate) return {};
    if (settings.descriptor.properties.find(model::kStorageKey) == nullptr)
      most_replicas_ = std::max(most_replicas_, survey.replicas);
    // The coordinator validates one topic of each kind, which keeps the plan small.
    std::string kind = std::to_string(target.buckets);
    for (const auto& [name, value] : target.settings) kind += fmt::format(" {}={}", name, value);
    settings.descriptor.distribution = model::Distribution{target.buckets};
    if (kinds_.insert(std::move(kind)).second) target.descriptor = settings.descriptor.to_json();
    return {};
  }

  void plan_records(const TopicSurvey& survey, model::PlannedTarget& target) {
    if (auto internal = internal_topic_finding(survey.name, true))
      plan_.findings.push_back(*std::move(internal));
    if (!survey.error.empty()) find(survey, "unavailable", survey.error, "The mirror keeps retrying.");
    if (!survey.readable)
      find(survey, "not_readable", "the login may not read it", "Allow it Read on the topic.");
    std::vector<model::ShardRange> open;
    for (int32_t i = 0; i < std::ssize(survey.partitions); ++i) {
      const PartitionSurvey& partition = survey.partitions[i];
      if (!partition.known) continue;
      target.estimated_records =
          target.estimated_records.value_or(0) + std::max<int64_t>(partition.end - partition.start, 0);
      if (partition.stable < partition.end)
        open.push_back({model::shard_name(i), partition.stable, partition.end});
    }
    if (open.empty()) return;
    find(survey, "open_transaction", "an open transaction holds back " + model::ranges_text(open, true),
         "The committed records follow when it ends.");
  }

  Task<Status> compare_replicas() {
    if (most_replicas_ <= 1) co_return Status();
    const std::string* chosen = worker_.pipeline().table_properties.find(model::kReplicationFactorKey);
    std::string factor = chosen != nullptr ? *chosen : "1";
    if (chosen == nullptr) {
      client::Admin admin(worker_.connection());
      const auto options = STROM_CO_TRY(co_await admin.options(worker_.deadline()));
      for (const client::ClusterOption& option : options) {
        if (option.key == "default.replication.factor" && option.value) factor = *option.value;
      }
    }
    if (parse_integer<size_t>(factor).value_or(SIZE_MAX) >= most_replicas_) co_return Status();
    plan_.findings.push_back(
        {"replication_factor", "",
         fmt::format("the source keeps up to {} replicas of a topic, and the copies get {}", most_replicas_,
                     factor),
         fmt::format("With enough tablet servers, add --set {}={}.", model::kReplicationFactorKey,
                     most_replicas_)});
    co_return Status();
  }

  void add_cluster_findings(size_t acls) {
    const model::Pipeline& pipeline = worker_.pipeline();
    const bool logs_in = !pipeline.setting(model::pipeline_setting::kPasswordFile).empty() ||
                         !pipeline.setting(model::pipeline_setting::kCertificateFile).empty();
    if (logs_in || acls > 0) {
      plan_.findings.push_back(
          {"acls", "",
           fmt::format(
               "users and ACLs{} are not copied, and topics that the login may not describe are left out",
               acls > 0 ? fmt::format(" ({} in the source)", acls) : ""),
           "Create the users and their ACLs in Strom before the clients move."});
    }
    plan_.findings.push_back(
        {"client_state", "",
         fmt::format("{}quotas, producer IDs and transactional IDs are not copied",
                     logs_in || acls > 0 ? "" : "users, ACLs, "),
         "Restart each producer when it moves, and let its transactions end in the source first."});
  }

  Worker& worker_;
  std::map<std::string, std::string> owners_;
  std::set<std::string> kinds_;
  size_t most_replicas_ = 0;
  model::MirrorPlan plan_;
  model::IngestJobResult result_;
};

}  // namespace

Task<Result<model::IngestJobResult>> check_topics(Worker& worker) {
  // An invalid --set fails even if no topic matches.
  STROM_CO_TRY(target_settings("topic", {}, worker.pipeline().table_properties));
  const std::string own = STROM_CO_TRY(co_await client::cluster_id(worker.connection(), worker.deadline()));
  auto source = co_await worker.blocking([&] { return read_checked_topics(worker, own); });
  if (!source.ok()) co_return source.error();
  TopicPlanner planner(worker);
  co_return co_await planner.run(*std::move(source));
}

}  // namespace strom::ingest::topic_mirror
