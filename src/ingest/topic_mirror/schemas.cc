#include "ingest/topic_mirror/schemas.h"

#include <algorithm>
#include <set>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/logging.h"
#include "ingest/topic_mirror/schema_link.h"

namespace strom::ingest::topic_mirror {

namespace {

// A registry has no log of changes. So each round only asks for the next ID, and for those of new records. It
// lists all versions if one of them exists, for a sync, and after a pause that grows with the registry.
constexpr Millis kSchemaRoundInterval{1000};
constexpr Millis kMinListingPause{3000};
constexpr Millis kListingPausePerVersion{10};
constexpr Millis kListingPausePerSubject{100};  // without GET /schemas
constexpr size_t kMinProbedVersions = 200;      // A smaller registry is listed often enough.
// A subject's settings take a request of their own.
constexpr size_t kSettingsPerRound = 50;
constexpr size_t kSettingsPerListing = 10;
constexpr size_t kSettingsPerSync = 1000;
// A promotion repeats its sync if that takes long. So after a slow sweep of the settings, syncs start none
// for a while.
constexpr Millis kSlowSettingsSweep{5000};
constexpr Millis kSettingsSweepPause{60'000};

constexpr Millis kLongestSchemaWait{5000};
constexpr size_t kMaxWantedIds = 64;
// Binary data may also start with a zero byte. After so many IDs that the source lacks, records are ignored.
constexpr size_t kMaxFalseIds = 1000;

size_t hash_of_version(const registry::ListedVersion& version) {
  return std::hash<std::string>()(fmt::format("{} {} {}", version.id, version.deleted, version.document));
}

}  // namespace

void SchemaIds::add_prefixed(std::string_view part) {
  uint32_t bits = 0;
  for (const char byte : part.substr(1, 4)) bits = bits << 8 | static_cast<uint8_t>(byte);
  const auto id = static_cast<int32_t>(bits);
  if (id > 0 && ids_.size() < kMaxWantedIds && !contains(ids_, id)) ids_.push_back(id);
}

class SchemaMirror::Rounds {
 public:
  explicit Rounds(Worker& worker)
      : worker_(worker), news_(worker.loop()), done_(worker.loop()), scope_(worker.loop()) {}

  async::Task<Status> start() {
    link_ = STROM_CO_TRY(SchemaLink::open(worker_));
    scope_.spawn(run());
    while (rounds_ == 0 && !worker_.stopping()) {
      report_progress(worker_.report());
      (void)co_await done_.wait(scope_.deadline_after(kSchemaRoundInterval / 5));
    }
    co_return failure_;
  }

  async::Task<void> stop() {
    if (link_ != nullptr) link_->cancel();
    co_await scope_.stop();
  }

  async::Task<void> fetch(SchemaIds given) {
    const auto is_open = [this](int32_t id) {
      return !imported_ids_.contains(id) && !false_ids_.contains(id) && !missing_ids_.contains(id);
    };
    const async::Deadline deadline = scope_.deadline_after(kLongestSchemaWait);
    while (false_ids_.size() < kMaxFalseIds && failure_.ok() && std::ranges::any_of(given.ids(), is_open)) {
      for (const int32_t id : given.ids()) {
        if (is_open(id) && wanted_ids_.size() < kMaxWantedIds) wanted_ids_.insert(id);
      }
      if (!progress_.error.empty()) co_return;
      news_.notify_all();
      if (co_await done_.wait(deadline) != async::WaitResult::kReady) co_return;
    }
  }

  int64_t request_sync(std::vector<std::string> topics) {
    sync_topics_.insert(std::make_move_iterator(topics.begin()), std::make_move_iterator(topics.end()));
    news_.notify_all();
    return ++requested_;
  }

  bool synced(int64_t ticket) const { return synced_ >= ticket; }
  const Status& failure() const { return failure_; }
  const std::string& error() const { return progress_.error; }

  void report_progress(model::PipelineReport& report) const {
    model::MirrorReport mirror = *report.mirror;
    mirror.schemas = progress_;
    report.mirror.set(std::move(mirror));
  }
  const std::vector<model::SourceWarning>& warnings() const { return warnings_; }

 private:
  async::Task<void> run() {
    while (!scope_.stopping() && failure_.ok()) {
      const Status ended = co_await round();
      if (scope_.stopping()) break;
      const std::string error = ended.ok() ? "" : ended.error().message;
      if (error != progress_.error && !error.empty()) {
        log_warn("ingest", "failed to mirror schemas pipeline={} reason={}", worker_.pipeline().name,
                 printable(error));
      }
      progress_.error = error;
      update_warnings();
      ++rounds_;
      done_.notify_all();
      if (!ended.ok()) {
        co_await async::sleep_for(worker_.loop(), kSchemaRoundInterval, &scope_.stop_source());
      } else if (due_.empty() && wanted_ids_.empty() && requested_ == listed_) {
        (void)co_await news_.wait(scope_.deadline_after(kSchemaRoundInterval));
      }
    }
  }

  async::Task<Status> round() {
    const int64_t ticket = requested_;
    const std::set<std::string> topics = sync_topics_;
    const std::set<int32_t> wanted = wanted_ids_;
    std::set<int32_t> asked = wanted;
    if (highest_id_ < INT32_MAX && imported_.size() >= kMinProbedVersions) asked.insert(highest_id_ + 1);
    const auto probe = [&asked](registry::RegistryReader& reader) -> Result<std::set<int32_t>> {
      std::set<int32_t> found;
      for (const int32_t id : asked) {
        if (STROM_TRY(reader.has_id(id))) found.insert(id);
      }
      return found;
    };
    const std::set<int32_t> existing = STROM_CO_TRY(co_await link_->read(probe));
    if (!existing.empty() || ticket > listed_ || !progress_.error.empty() ||
        worker_.loop().now() >= next_listing_) {
      const model::Timestamp started(worker_.wall_ms());
      STROM_CO_TRY(co_await import_versions());
      schedule_settings(ticket > listed_, topics);
      if (ticket == requested_) sync_topics_.clear();
      listed_ = ticket;
      listing_started_ = started;
    }
    // An ID that no listed version has, such as one of another context, must not cause a listing each time.
    if (highest_id_ < INT32_MAX && existing.contains(highest_id_ + 1)) ++highest_id_;
    for (const int32_t id : wanted) {
      wanted_ids_.erase(id);
      if (!imported_ids_.contains(id)) (existing.contains(id) ? missing_ids_ : false_ids_).insert(id);
    }
    done_.notify_all();
    STROM_CO_TRY(co_await import_settings());
    if (due_.empty()) {
      if (is_sweep_slow()) next_sweep_ = worker_.loop().now() + kSettingsSweepPause;
      sweep_started_.reset();
      synced_ = listed_;
      progress_.synced = listing_started_;
    }
    co_return Status();
  }

  async::Task<Status> import_versions() {
    bool by_subject = false;
    const auto list = [&by_subject](registry::RegistryReader& reader) {
      auto listed = reader.list();
      by_subject = reader.lists_by_subject();
      return listed;
    };
    const registry::Listing listing = STROM_CO_TRY(co_await link_->read(list));
    std::vector<registry::VersionKey> changed = compare(listing);
    const registry::ImportPlan plan = co_await link_->plan(listing, std::move(changed));
    for (const auto& [key, reason] : plan.skipped) findings_.skip(key, reason);
    for (std::span rest(plan.entries); !rest.empty();) {
      count(listing);
      const auto response = STROM_CO_TRY(co_await link_->send(rest, /*dry_run=*/false));
      for (const proto::PbImportResult& result : response.results()) {
        STROM_CO_TRY(take(listing, rest.front(), result));
        rest = rest.subspan(1);
      }
    }
    count(listing);
    next_listing_ = worker_.loop().now() + kMinListingPause + kListingPausePerVersion * std::ssize(listing) +
                    kListingPausePerSubject * (by_subject ? progress_.subjects : 0);
    co_return Status();
  }

  // Returns the versions that are not imported as they are listed, and forgets what the source has lost.
  std::vector<registry::VersionKey> compare(const registry::Listing& listing) {
    std::erase_if(imported_, [&listing](const auto& entry) {
      const auto listed = listing.find(entry.first);
      return listed == listing.end() || hash_of_version(listed->second) != entry.second;
    });
    findings_.keep_only(listing);
    std::vector<registry::VersionKey> changed;
    subjects_.clear();
    for (const auto& [key, version] : listing) {
      subjects_.insert(key.subject);
      highest_id_ = std::max(highest_id_, version.id);
      if (!imported_.contains(key)) changed.push_back(key);
    }
    return changed;
  }

  Status take(const registry::Listing& listing, const proto::PbImportEntry& entry,
              const proto::PbImportResult& result) {
    if (result.outcome() == proto::PbImportResult::CONFLICT) {
      failure_ = make_error(ErrorCode::kInvalidConfig, "{}. {}", result.reason(), kSchemaConflictRemedy);
      return failure_;
    }
    findings_.take(entry, result);
    if (result.outcome() == proto::PbImportResult::REFUSED) return {};
    const registry::VersionKey key{entry.subject(), entry.version().version()};
    imported_[key] = hash_of_version(listing.at(key));
    imported_ids_.insert(entry.version().id());
    missing_ids_.erase(entry.version().id());
    due_.insert(entry.subject());
    return {};
  }

  void count(const registry::Listing& listing) {
    progress_.subjects = std::ssize(subjects_);
    progress_.versions = std::ssize(imported_);
    progress_.skipped = std::ssize(findings_.skipped());
    progress_.pending = std::max<int64_t>(0, std::ssize(listing) - progress_.versions - progress_.skipped);
  }

  bool is_sweep_slow() const {
    return sweep_started_ && worker_.loop().now() - *sweep_started_ > kSlowSettingsSweep;
  }

  // Settings are read round-robin. Those of a topic that is to be promoted are read once more, at once.
  void schedule_settings(bool syncs, const std::set<std::string>& topics) {
    const bool sweeps = syncs && !is_sweep_slow() && worker_.loop().now() >= next_sweep_;
    if (sweeps) swept_topics_.clear();
    if (sweeps && !sweep_started_) sweep_started_ = worker_.loop().now();
    due_.insert("");
    for (const std::string& subject : subjects_) {
      const std::string topic = subject.substr(0, subject.rfind('-'));
      if (topics.contains(topic) && !swept_topics_.contains(topic)) due_.insert(subject);
    }
    swept_topics_.insert(topics.begin(), topics.end());
    const size_t turns = std::min(subjects_.size(), sweeps ? kSettingsPerSync : kSettingsPerListing);
    for (size_t i = 0; i < turns; ++i) {
      const auto next = subjects_.upper_bound(last_turn_);
      last_turn_ = next == subjects_.end() ? *subjects_.begin() : *next;
      due_.insert(last_turn_);
    }
  }

  // The global settings have the empty name, and so come first, in a request of their own.
  async::Task<Status> import_settings() {
    if (due_.contains("")) STROM_CO_TRY(co_await import_settings_of({std::string()}));
    const auto count = static_cast<ptrdiff_t>(std::min(due_.size(), kSettingsPerRound));
    std::vector<std::string> subjects(due_.begin(), std::next(due_.begin(), count));
    co_return co_await import_settings_of(std::move(subjects));
  }

  async::Task<Status> import_settings_of(std::vector<std::string> subjects) {
    std::vector<proto::PbImportEntry> entries;
    for (const std::string& subject : subjects) {
      const auto read = [&subject](registry::RegistryReader& reader) { return reader.settings(subject); };
      const registry::SubjectSettings own = STROM_CO_TRY(co_await link_->read(read));
      findings_.set_settings_problem(subject, own.problem);
      const bool inherits = !subject.empty() && own.compatibility.empty();
      proto::PbImportEntry& entry = entries.emplace_back();
      entry.set_subject(subject);
      entry.set_compatibility(inherits ? inherited_.first : own.compatibility);
      entry.set_config(inherits && own.config.empty() ? inherited_.second : own.config);
    }
    for (std::span rest(entries); !rest.empty();) {
      const auto response = STROM_CO_TRY(co_await link_->send(rest, /*dry_run=*/false));
      for (const proto::PbImportResult& result : response.results()) {
        take_settings(rest.front(), result);
        rest = rest.subspan(1);
      }
    }
    co_return Status();
  }

  // If the cluster keeps its own global settings, each subject gets those of the source.
  void take_settings(const proto::PbImportEntry& entry, const proto::PbImportResult& result) {
    due_.erase(entry.subject());
    if (result.outcome() == proto::PbImportResult::REFUSED)
      findings_.set_settings_problem(entry.subject(), result.reason());
    if (!entry.subject().empty()) return;
    std::pair<std::string, std::string> inherited;
    if (result.outcome() == proto::PbImportResult::KEPT) inherited = {entry.compatibility(), entry.config()};
    if (inherited != inherited_) due_.insert(subjects_.begin(), subjects_.end());
    inherited_ = std::move(inherited);
  }

  void update_warnings() {
    warnings_.clear();
    for (const model::MirrorFinding& found : findings_.findings())
      warnings_.push_back({found.code, fmt::format("{}: {}", found.subject, found.message), found.remedy});
    if (missing_ids_.empty()) return;
    warnings_.push_back(
        {"schema_missing",
         fmt::format("mirrored records use schema ID {}{}, which could not be imported",
                     *missing_ids_.begin(),
                     missing_ids_.size() > 1 ? fmt::format(" and {} more", missing_ids_.size() - 1) : ""),
         "Consumers of those records must keep using the source's registry.", true});
  }

  Worker& worker_;
  std::unique_ptr<SchemaLink> link_;
  Status failure_;
  model::MirroredSchemas progress_;
  SchemaFindings findings_;
  std::vector<model::SourceWarning> warnings_;
  int64_t rounds_ = 0;

  std::set<std::string> subjects_;                   // of the last listing
  std::map<registry::VersionKey, size_t> imported_;  // the hash of each version as it was imported
  async::Instant next_listing_{};
  model::Timestamp listing_started_;
  int32_t highest_id_ = 0;
  std::set<int32_t> imported_ids_;
  std::set<int32_t> wanted_ids_;   // that records have, and that the next round asks for
  std::set<int32_t> false_ids_;    // that the source did not have then
  std::set<int32_t> missing_ids_;  // that only the source has

  std::set<std::string> due_;  // the subjects whose settings are still to be read
  std::string last_turn_;
  std::optional<async::Instant> sweep_started_;
  async::Instant next_sweep_{};
  std::set<std::string> swept_topics_;             // whose subjects have been due since the last sweep began
  std::pair<std::string, std::string> inherited_;  // the level and the other settings

  // Tickets: the last one, the last before the last listing, and the last whose settings are imported too.
  int64_t requested_ = 0;
  int64_t listed_ = 0;
  int64_t synced_ = 0;
  std::set<std::string> sync_topics_;

  async::WaitList news_;  // wakes the rounds
  async::WaitList done_;  // wakes those that wait for one
  async::TaskScope scope_;
};

SchemaMirror::SchemaMirror(Worker& worker)
    : rounds_(mirrors_registry(worker.pipeline()) ? std::make_unique<Rounds>(worker) : nullptr) {}

SchemaMirror::~SchemaMirror() = default;

async::Task<Status> SchemaMirror::start() {
  if (rounds_ == nullptr) co_return Status();
  co_return co_await rounds_->start();
}

async::Task<void> SchemaMirror::stop() {
  if (rounds_ != nullptr) co_await rounds_->stop();
}

Status SchemaMirror::failure() const { return rounds_ == nullptr ? Status() : rounds_->failure(); }

async::Task<void> SchemaMirror::fetch(SchemaIds ids) {
  if (rounds_ != nullptr) co_await rounds_->fetch(std::move(ids));
}

int64_t SchemaMirror::request_sync(std::vector<std::string> topics) {
  return rounds_ == nullptr ? 0 : rounds_->request_sync(std::move(topics));
}

bool SchemaMirror::synced(int64_t ticket) const { return rounds_ == nullptr || rounds_->synced(ticket); }

std::string SchemaMirror::error() const { return rounds_ == nullptr ? std::string() : rounds_->error(); }

void SchemaMirror::report(model::PipelineReport& report) const {
  if (rounds_ == nullptr) return;
  rounds_->report_progress(report);
  report.warnings.insert(report.warnings.end(), rounds_->warnings().begin(), rounds_->warnings().end());
}

}  // namespace strom::ingest::topic_mirror
