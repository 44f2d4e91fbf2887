// TopicMirror: the supervisor of a mirror of topics. Each of its listings surveys all topics at once.
#include <algorithm>

#include "base/logging.h"
#include "ingest/topic/topic_source.h"
#include "ingest/topic_mirror/topic_admission.h"
#include "ingest/topic_mirror/topic_syncs.h"
#include "ingest/topic_mirror/topics.h"

namespace strom::ingest::topic_mirror {

using async::Task;

namespace {

class TopicMirror final : public Supervisor {
 public:
  TopicMirror(Worker& worker, GroupMirror& groups, SchemaMirror& schemas, topic::TopicFilter filter,
              MirroredTopics stored, SourceClients clients)
      : Supervisor(worker, "topic"),
        filter_(std::move(filter)),
        clients_(std::move(clients)),
        stored_(std::move(stored)),
        context_{*this, groups, schemas,
                 client::make_source_memory(worker.loop(), topic::memory_budget(worker) / 4)},
        tasks_(worker.loop()) {}

  Task<Status> run_with_tasks();

 private:
  Pace pace() const override;
  Task<Result<Listing>> list(int64_t sync) override;
  bool needs_restart(const Error& /*error*/) const override { return false; }
  model::PipelineCheckpoint checkpoint() override;
  void forget(const std::string& topic) override;
  std::unique_ptr<Target> open(const model::PipelineTable& table) override;
  void complete(model::PipelineReport& report) override;
  model::SyncResult common_sync() const override { return syncs_.common(); }
  void interrupt() override { context_.groups.stop(); }

  Task<void> keep_ticking();
  Task<Status> connect();
  Task<void> disconnect(bool with_fetchers);
  Task<Result<Listing>> survey(int64_t sync);
  Status read_source(std::vector<TopicSurvey>& surveys);
  Task<Result<Listing>> admit(std::vector<TopicSurvey> found, SurveyRound round);

  const topic::TopicFilter filter_;
  const SourceClients clients_;
  MirroredTopics stored_;  // the states of the topics that have no copy yet
  CopyContext context_;
  std::unique_ptr<SourceAdmin> admin_;  // It belongs to the worker's thread for blocking calls.
  TopicCopies copies_;
  std::map<std::string, TopicSurvey> admitted_;  // new topics, until a checkpoint has claimed their targets
  SurveyRound admitted_in_;
  std::map<std::string, model::MirrorFinding> left_out_;  // the selected topics that have no copy
  std::set<std::string> refused_;                         // those that are reported as stopped
  std::set<std::string> foreign_;  // the selected topics whose targets belong to other pipelines
  bool is_admitting_ = false;
  async::Instant next_listing_{};
  async::Instant next_settings_{};
  async::TaskScope tasks_;
  TopicPump pump_{context_, copies_, tasks_};
  TopicSyncs syncs_{
      context_, copies_,
      [this](const std::string& topic) { return mirrors_topic(worker_.pipeline(), filter_, topic); },
      [this](const std::string& topic) { return left_out_.contains(topic) || foreign_.contains(topic); }};
};

Task<Status> TopicMirror::run_with_tasks() {
  tasks_.spawn(context_.groups.run());
  tasks_.spawn(pump_.pump());
  tasks_.spawn(keep_ticking());
  Status status = co_await run();
  co_await tasks_.stop();
  for (const auto& [name, copy] : copies_) co_await copy->close();
  co_await disconnect(true);
  co_return status;
}

// The passes over all topics take a small share of the time, however many there are.
Task<void> TopicMirror::keep_ticking() {
  for (; !stopping(); co_await worker_.pause(std::max(Millis(20), Millis(std::ssize(copies_) / 10)))) {
    if (const Status schemas = context_.schemas.failure(); !schemas.ok()) co_return fail(schemas.error());
    pump_.tick();
    syncs_.tick();
  }
}

Supervisor::Pace TopicMirror::pace() const {
  const Millis round = context_.round_interval;
  return {
      round, round > Millis(1000) ? round / 2 : Millis(100),
      std::max(worker_.options().get(option::kIngestCheckpointInterval), Millis(2 * std::ssize(copies_)))};
}

Task<Result<Supervisor::Listing>> TopicMirror::list(int64_t sync) {
  Result<Listing> listing = co_await survey(sync);
  // An admission asks only this cluster, so its failure says nothing about the source.
  if (std::exchange(is_admitting_, false) || listing.ok() || stopping()) co_return listing;
  for (const auto& [name, copy] : copies_) copy->miss_survey(listing.error().message);
  // One failure may be that of one broker.
  co_await disconnect(!source_error().empty() || listing.code() != ErrorCode::kNetwork);
  co_return listing;
}

Task<Status> TopicMirror::connect() {
  std::unique_ptr<SourceFetcher> live;
  std::unique_ptr<SourceFetcher> backlog;
  const bool has_fetchers = context_.live != nullptr;
  const Status connected = co_await worker_.blocking([&]() -> Status {
    admin_ = STROM_TRY(clients_.open_admin());
    if (has_fetchers) return {};
    auto first = STROM_TRY(clients_.open_fetcher(SourceFetcher::Pace::kLive));
    backlog = STROM_TRY(clients_.open_fetcher(SourceFetcher::Pace::kBacklog));
    live = std::move(first);
    return {};
  });
  if (live != nullptr) {
    context_.live = std::move(live);
    context_.backlog = std::move(backlog);
  }
  next_listing_ = {};
  co_return connected;
}

// New clients begin with the addresses in --from, so they also find brokers that have all moved.
Task<void> TopicMirror::disconnect(bool with_fetchers) {
  std::unique_ptr<SourceFetcher> live;
  std::unique_ptr<SourceFetcher> backlog;
  if (with_fetchers) {
    while (pump_.draining()) co_await async::sleep_for(worker_.loop(), Millis(10));
    for (auto& [name, copy] : copies_) copy->await_survey();
    live = std::move(context_.live);
    backlog = std::move(context_.backlog);
  }
  (void)co_await worker_.blocking([&] {
    live.reset();
    backlog.reset();
    admin_.reset();
    return Status();
  });
}

Task<Result<Supervisor::Listing>> TopicMirror::survey(int64_t sync) {
  constexpr Millis kListingInterval{5000};
  if (admin_ == nullptr) STROM_CO_TRY(co_await connect());
  const bool syncs = sync > this->sync();
  if (syncs) syncs_.seek_records(sync);
  const async::Instant now = worker_.loop().now();
  const SurveyRound round{
      ++context_.rounds,    now, gate_time(worker_), worker_.wall_ms(), syncs || now >= next_listing_,
      now >= next_settings_};
  std::vector<TopicSurvey> surveys;
  surveys.reserve(copies_.size());
  for (const auto& [name, copy] : copies_) surveys.push_back(copy->question(round));
  if (round.lists) {
    const auto names = STROM_CO_TRY(co_await worker_.blocking([this] { return admin_->list(); }));
    for (const std::string& name : names) {
      if (!copies_.contains(name) && mirrors_topic(worker_.pipeline(), filter_, name))
        surveys.push_back({.name = name, .wants_settings = !left_out_.contains(name)});
    }
    std::ranges::sort(surveys, {}, &TopicSurvey::name);
  }
  STROM_CO_TRY(co_await worker_.blocking([&] { return read_source(surveys); }));
  std::vector<TopicSurvey> found;
  int64_t partitions = 0;
  for (TopicSurvey& one : surveys) {
    partitions += std::ssize(one.partitions);
    if (const auto copy = copies_.find(one.name); copy != copies_.end()) {
      copy->second->observe(one, round);
    } else if (!one.missing) {
      found.push_back(std::move(one));
    }
  }
  // The surveys take a small share of the time, however large the source is.
  context_.round_interval = std::clamp(Millis(2 * partitions), Millis(1000), kListingInterval);
  if (round.reads_settings)
    next_settings_ = now + std::max(kListingInterval, Millis(30 * std::ssize(copies_)));
  if (!round.lists) co_return Listing();
  next_listing_ = now + kListingInterval;
  is_admitting_ = true;
  co_return co_await admit(std::move(found), round);
}

// Blocks.
Status TopicMirror::read_source(std::vector<TopicSurvey>& surveys) {
  std::vector<size_t> known;
  known.reserve(surveys.size());
  for (const TopicSurvey& one : surveys) known.push_back(one.partitions.size());
  STROM_TRY(admin_->survey(surveys));
  for (size_t i = 0; i < surveys.size(); ++i) {
    if (known[i] == 0 || surveys[i].partitions.size() <= known[i]) continue;
    context_.live->refresh(surveys[i].name);
    context_.backlog->refresh(surveys[i].name);
  }
  return {};
}

Task<Result<Supervisor::Listing>> TopicMirror::admit(std::vector<TopicSurvey> found, SurveyRound round) {
  std::map<std::string, model::MirrorFinding> left_out;
  std::map<std::string, std::string> owners;
  if (!found.empty()) {
    for (const auto& [name, copy] : copies_) owners[copy->table()] = name;
  }
  std::map<std::string, TopicSurvey> admitted;
  for (const TopicSurvey& one : found) {
    const size_t partitions = one.partitions.empty() ? SIZE_MAX : one.partitions.size();
    const CandidateTopic source{one.name, partitions, one.settings && one.settings->is_mirror};
    const auto admission = co_await admit_new_topic(worker_, source, owners);
    if (!admission.ok())
      co_return make_error(ErrorCode::kNetwork, "failed to look up topic {}: {}", one.name,
                           admission.error().message);
    if (admission->finding) {
      left_out.emplace(one.name, *admission->finding);
    } else {
      admitted.emplace(one.name, one);
    }
  }
  admitted_ = std::move(admitted);
  admitted_in_ = round;
  left_out_ = std::move(left_out);
  refused_.clear();
  std::vector<model::IngestTableReport> refusals;
  for (const auto& [name, finding] : left_out_) {
    if (!finding.blocks || copies_.size() + admitted_.size() + refusals.size() >= model::kMaxPipelineTables)
      continue;
    refused_.insert(name);
    refusals.push_back(refusal({name, topic_target(worker_, name).to_string()},
                               fmt::format("{}. {}", finding.message, finding.remedy)));
  }
  co_return Listing{!admitted_.empty(), std::move(refusals)};
}

void TopicMirror::forget(const std::string& topic) {
  admitted_.erase(topic);
  foreign_.insert(topic);
}

std::unique_ptr<Target> TopicMirror::open(const model::PipelineTable& table) {
  const std::string& name = table.source;
  if (!mirrors_topic(worker_.pipeline(), filter_, name) &&
      !worker_.mirror_orders()->promoted.contains(table.table))
    return nullptr;
  auto state = stored_.extract(name);
  auto copy = std::make_unique<TopicCopy>(context_, name,
                                          state ? std::optional(std::move(state.mapped())) : std::nullopt);
  copies_[name] = copy.get();
  foreign_.erase(name);
  if (const auto survey = admitted_.extract(name)) {
    log_info("ingest", "mirroring a new topic pipeline={} topic={}", worker_.pipeline().name, name);
    copy->observe(survey.mapped(), admitted_in_);
  }
  return copy;
}

model::PipelineCheckpoint TopicMirror::checkpoint() {
  model::PipelineCheckpoint checkpoint;
  MirroredTopics states;
  for (const auto& [name, copy] : copies_) {
    checkpoint.tables.push_back({name, copy->table()});
    states.emplace(name, copy->state());
    if (auto holds = copy->holds(); !holds.empty())
      checkpoint.topic_offsets[model::TableId(copy->state().table_id)] = std::move(holds);
  }
  for (const auto& [name, survey] : admitted_)
    checkpoint.tables.push_back({name, topic_target(worker_, name).to_string()});
  checkpoint.state = mirrored_topics_to_json(states);
  // The coordinator adds the lag of each topic.
  const size_t limit = model::kMaxPipelineCheckpointBytes - 128 * (checkpoint.tables.size() + 1);
  if (checkpoint.state != worker_.checkpoint().state && checkpoint.to_json().size() > limit)
    checkpoint.state = mirrored_topics_to_json(states, false);
  return checkpoint;
}

void TopicMirror::complete(model::PipelineReport& report) {
  constexpr size_t kMaxTopicWarnings = 20;
  for (const auto& [name, copy] : copies_) {
    copy->add_warnings(report.warnings);
    copy->tell_groups();
  }
  // A topic that was never surveyed does not hide the backlog of the others.
  report.lag_records.reset();
  for (const model::IngestTableReport& row : report.tables) {
    if (row.state != model::IngestTableState::kStopped && row.mirror->lag_records)
      report.lag_records = report.lag_records.value_or(0) + *row.mirror->lag_records;
  }
  for (const auto& [name, finding] : left_out_) {
    if (refused_.contains(name)) continue;
    report.warnings.push_back({finding.code, fmt::format("{}: {}", finding.subject, finding.message),
                               finding.remedy, finding.blocks});
  }
  std::ranges::sort(report.warnings, [](const model::SourceWarning& a, const model::SourceWarning& b) {
    return a.urgent != b.urgent ? a.urgent : a.message < b.message;
  });
  if (report.warnings.size() > kMaxTopicWarnings) report.warnings.resize(kMaxTopicWarnings);
  if (has_listed() && report.tables.empty())
    report.warnings.push_back(
        {"no_topics", "no topic matches yet", "Check that --topics matches whole names."});
  model::MirrorReport mirror;
  syncs_.describe(mirror);
  report.mirror.set(std::move(mirror));
  context_.groups.report(report);
  context_.schemas.report(report);
}

}  // namespace

SourceClients kafka_clients(const Worker& worker) {
  const auto properties = [&worker] {
    return topic::read_kafka_properties(worker.pipeline(), worker.options());
  };
  return {[properties]() -> Result<std::unique_ptr<SourceAdmin>> {
            return SourceAdmin::open(STROM_TRY(properties()));
          },
          [properties, &worker](SourceFetcher::Pace pace) -> Result<std::unique_ptr<SourceFetcher>> {
            return SourceFetcher::open(STROM_TRY(properties()), pace, topic::memory_budget(worker));
          }};
}

Task<Status> run_topics(Worker& worker, SourceClients clients) {
  topic::TopicFilter filter = STROM_CO_TRY(topic::TopicFilter::make(worker.pipeline()));
  MirroredTopics stored = STROM_CO_TRY(parse_mirrored_topics(worker.checkpoint().state));
  const std::unique_ptr<GroupMirror> groups = STROM_CO_TRY(GroupMirror::open(worker));
  SchemaMirror schemas(worker);
  Status status = co_await schemas.start();
  if (status.ok()) {
    TopicMirror mirror(worker, *groups, schemas, std::move(filter), std::move(stored), std::move(clients));
    status = co_await mirror.run_with_tasks();
  }
  if (status.ok()) status = schemas.failure();
  co_await schemas.stop();
  co_return status;
}

}  // namespace strom::ingest::topic_mirror
