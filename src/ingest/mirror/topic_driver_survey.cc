// The part of TopicMirror that connects to the source, surveys its topics and admits new ones.
#include <algorithm>

#include "base/display_text.h"
#include "base/logging.h"
#include "ingest/mirror/targets.h"
#include "ingest/mirror/topic_admission.h"
#include "ingest/mirror/topic_driver.h"

namespace strom::ingest::mirror {

using async::Task;

Task<void> TopicMirror::keep_surveying() {
  constexpr Millis kPoll{20};
  constexpr Millis kShortestPause{100};
  async::Instant due{};
  async::Instant earliest{};
  while (!stopping()) {
    const async::Instant now = worker_.loop().now();
    const bool wanted = context_.wants_round || worker_.pending_sync().value_or(0) > surveyed_sync_;
    if (now < (wanted ? earliest : due)) {
      co_await worker_.pause(kPoll);
      continue;
    }
    const Status surveyed = co_await survey();
    earliest = worker_.loop().now() +
               (context_.round_interval > Millis(1000) ? context_.round_interval / 2 : kShortestPause);
    due = std::max(now + context_.round_interval, earliest);
    if (surveyed.ok()) source_failure_.reset();
    if (surveyed.ok() || stopping()) continue;
    const Error& error = surveyed.error();
    if (!source_failure_ || source_failure_->code != error.code) {
      log_warn("ingest", "pipeline failed, retrying pipeline={} reason={}", worker_.pipeline().name,
               printable(error.message));
    }
    // One failure may be that of one broker. A refused login must not be repeated at once.
    const bool lasts = source_failure_ || error.code != ErrorCode::kNetwork;
    source_failure_ = error;
    for (auto& [name, copy] : copies_) copy.miss_survey(error.message);
    co_await disconnect(lasts);
    due = earliest = worker_.loop().now() + (error.code == ErrorCode::kNetwork ? Millis(200) : Millis(5000));
  }
}

// The password is read for each connection, so its file can be replaced while the pipeline runs.
Task<Status> TopicMirror::connect() {
  std::unique_ptr<SourceFetcher> live;
  std::unique_ptr<SourceFetcher> backlog;
  const bool has_fetchers = context_.live != nullptr;
  const Status connected = co_await worker_.blocking([&]() -> Status {
    const auto properties = STROM_TRY(topic::read_kafka_properties(worker_.pipeline(), worker_.options()));
    admin_ = STROM_TRY(SourceAdmin::open(properties));
    if (has_fetchers) return {};
    const auto memory = static_cast<size_t>(worker_.options().get(option::kIngestMemory).bytes);
    auto first = STROM_TRY(SourceFetcher::open(properties, SourceFetcher::Pace::kLive, memory));
    backlog = STROM_TRY(SourceFetcher::open(properties, SourceFetcher::Pace::kBacklog, memory));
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
    while (draining_) co_await async::sleep_for(worker_.loop(), Millis(10));
    for (auto& [name, copy] : copies_) copy.await_survey();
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

Task<Status> TopicMirror::survey() {
  constexpr Millis kListingInterval{5000};
  if (admin_ == nullptr) STROM_CO_TRY(co_await connect());
  const int64_t sync = worker_.pending_sync().value_or(0);
  const bool syncs = sync > surveyed_sync_;
  if (syncs) {
    for (auto& [name, copy] : copies_) copy.refresh();
  }
  const async::Instant now = worker_.loop().now();
  const SurveyRound round{
      ++context_.rounds,    now, gate_time(worker_), worker_.wall_ms(), syncs || now >= next_listing_,
      now >= next_settings_};
  context_.wants_round = false;
  std::vector<TopicSurvey> surveys;
  surveys.reserve(copies_.size());
  for (const auto& [name, copy] : copies_) surveys.push_back(copy.question(round));
  if (round.lists) {
    const auto names = STROM_CO_TRY(co_await worker_.blocking([this] { return admin_->list(); }));
    for (const std::string& name : names) {
      if (!copies_.contains(name) && mirrors_topic(worker_.pipeline(), filter_, name))
        surveys.push_back({.name = name, .wants_settings = !left_out_.contains(name)});
    }
    std::ranges::sort(surveys, {}, &TopicSurvey::name);
  }
  STROM_CO_TRY(co_await worker_.blocking([&] { return read_source(surveys); }));
  source_failure_.reset();
  std::vector<TopicSurvey> found;
  int64_t partitions = 0;
  for (TopicSurvey& one : surveys) {
    partitions += std::ssize(one.partitions);
    if (const auto copy = copies_.find(one.name); copy != copies_.end()) {
      copy->second.observe(one, round);
    } else if (!one.missing) {
      found.push_back(std::move(one));
    }
  }
  // The surveys take a small share of the time, however large the source is.
  context_.round_interval = std::clamp(Millis(2 * partitions), Millis(1000), kListingInterval);
  if (round.reads_settings)
    next_settings_ = now + std::max(kListingInterval, Millis(30 * std::ssize(copies_)));
  if (!round.lists) co_return Status();
  STROM_CO_TRY(co_await admit(std::move(found), round));
  next_listing_ = now + kListingInterval;
  listed_ = true;
  if (syncs) {
    surveyed_sync_ = sync;
    sync_ = Sync{sync, context_.schemas.request_sync()};
  }
  co_return Status();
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

// A topic gets its copy once a checkpoint makes the pipeline the owner of its target.
Task<Status> TopicMirror::admit(std::vector<TopicSurvey> found, SurveyRound round) {
  std::map<std::string, model::MirrorFinding> left_out;
  std::map<std::string, std::string> owners;
  if (!found.empty()) {
    for (const auto& [name, copy] : copies_) owners[copy.table()] = name;
  }
  std::vector<std::string> admitted;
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
      admitted.push_back(one.name);
    }
  }
  const auto turn = co_await checkpoints_.next();
  while (!admitted.empty()) {
    const Worker::ForeignTables foreign = STROM_CO_TRY(co_await send_checkpoint(admitted));
    if (foreign.empty()) break;
    const size_t refused = std::erase_if(admitted, [&](const std::string& name) {
      const auto owner = foreign.find(topic_target(worker_, name).to_string());
      if (owner == foreign.end()) return false;
      left_out[name] = {"target_mirrored", "topic " + name,
                        fmt::format("it belongs to pipeline {}", owner->second),
                        "Leave it out with --exclude.", true};
      return true;
    });
    if (refused == 0)
      co_return make_error(ErrorCode::kNetwork, "another pipeline owns table {}", foreign.begin()->first);
  }
  for (const TopicSurvey& one : found) {
    if (left_out.contains(one.name)) continue;
    log_info("ingest", "mirroring a new topic pipeline={} topic={}", worker_.pipeline().name, one.name);
    copies_.try_emplace(one.name, context_, one.name, std::nullopt).first->second.observe(one, round);
  }
  left_out_ = std::move(left_out);
  co_return Status();
}

}  // namespace strom::ingest::mirror
