// The fixture of the tests that tier a log.
#pragma once

#include <functional>
#include <utility>

#include "log/log_testing.h"
#include "remote/log_audit.h"
#include "remote/log_uploader.h"
#include "remote/segment_reader.h"

namespace strom::remote {

// One leader on a simulated machine. The fixture is also its coordinator, with the same compare-and-set rule.
class Tiering : public LogStore {
 public:
  explicit Tiering(uint64_t seed, TieredLog::Kind kind = TieredLog::Kind::kTable)
      : site(seed, log::testing::small_segments()), kind_(kind) {
    open();
  }
  ~Tiering() override {
    site.run(stop_prefetcher());
    tiers.reset();
    site.close(std::move(local));
  }

  async::EventLoop& loop() const override { return site.runtime->loop(0); }
  fs::FileSystem& files() const override { return *files_; }
  BlockCache& cache() override { return cache_; }
  Prefetcher& prefetcher() override { return *prefetcher_; }
  uint64_t merge_bytes() const override { return merge.policy.max_bytes; }
  bool uploads() const override { return true; }
  async::Task<Result<std::optional<model::RemoteLogNode>>> read_node(model::TableBucket) override {
    co_return node;
  }

  // The store is used until the next restart.
  void use(std::unique_ptr<fs::FileSystem> store) { files_ = std::move(store); }

  void restart(async::Crash kind) {
    site.run(stop_prefetcher());
    prefetcher_.reset();
    tiers.reset();
    site.crash(kind, std::move(local));
    site.boot();
    open();
  }

  Retention retention() const {
    return {.ttl = ttl,
            .local_ttl = ttl,
            .local_segments = local_segments,
            .now = model::Timestamp(site.runtime->clock().wall_ms()),
            .keep_from = local->end_offset(),
            .tiered = true,
            .base_end = tiers->base_end()};
  }

  bool apply(const ManifestCommit& commit) {
    if (commit.previous_path != (node ? node->manifest_path : "")) return false;
    node = {commit.path, commit.end};
    return true;
  }

  LogUploader::Round leader_round() {
    return {.retention = retention(),
            .high_watermark = local->end_offset(),
            .max_segments = 100,
            .cancelled = [this] { return before_step(); },
            .commit = [this](const ManifestCommit& one) { return async::ready(commit(one)); },
            .merge = merge};
  }
  LogUploader uploader(bool may_be_forked = false) {
    LogUploader::Round round = leader_round();
    round.may_be_forked = may_be_forked;
    return {*site.runtime, *tiers, metrics_, std::move(round)};
  }

  Status upload() {
    return site.run(uploader().run(std::exchange(tiers->activity().may_have_orphans, false) || dirty_));
  }

  Status audit(LogAudit::Depth depth = LogAudit::Depth::kFull) {
    STROM_TRY(site.run(tiers->audit().check(model::LeaderEpoch(0), depth)));
    return site.run(uploader().repair());
  }

  std::optional<RemoteLoss> accept_loss(int64_t request = 1) {
    return site.run(uploader().accept_loss(request)).value();
  }

  void write(const std::string& path, Buffer content = {}) {
    site.run(files_->write(loop(), path, std::move(content))).value();
  }
  Buffer read(const std::string& path) { return *site.run(files_->read(loop(), path)).value(); }
  void remove(const std::string& path) { site.runtime->disk().remove_all(path).value(); }
  std::string records_of(const model::RemoteSegment& segment) const {
    return segment_file(tiers->last_remote()->directory, segment, model::local_paths::LogFileKind::kLog);
  }

  Status round() {
    const Status uploaded = upload();
    dirty_ = !uploaded.ok();
    const Status verified = site.run(tiers->verify_copies(retention()));
    STROM_TRY(site.run(tiers->delete_local_segments(retention())));
    return uploaded.ok() ? verified : uploaded;
  }

  // The writer ID of every batch, from the earliest offset on.
  Result<std::vector<int64_t>> ids(size_t max_bytes = 1 << 20) {
    std::vector<int64_t> found;
    for (model::Offset from = STROM_TRY(site.run(tiers->start())); from < local->end_offset();) {
      const auto read = STROM_TRY(site.run(
          tiers->read({.from = from, .upper_bound = log::testing::kNoBound, .max_bytes = max_bytes})));
      for (const auto& header : log::testing::headers_of(read.records)) found.push_back(header.writer.value);
      from = read.next_offset;
    }
    return found;
  }

  std::shared_ptr<const RemoteLog> committed() { return site.run(tiers->remote()).value(); }
  size_t count_entries(const std::string& path) {
    return site.run(files_->list(loop(), path)).value().size();
  }

  log::testing::SimSite site;
  std::unique_ptr<log::Log> local;
  std::optional<TieredLog> tiers;
  std::optional<model::RemoteLogNode> node;
  MergeConfig merge;
  Millis ttl{0};
  int32_t local_segments = 1;
  std::function<bool()> before_step = [] { return false; };  // true cancels the round
  std::function<CommitResult(const ManifestCommit&)> commit = [this](const ManifestCommit& one) {
    return CommitResult{apply(one) ? CommitResult::Outcome::kCommitted : CommitResult::Outcome::kRejected};
  };

 private:
  async::Task<bool> stop_prefetcher() {
    co_await prefetcher_->stop();
    co_return true;
  }

  void open() {
    files_ = fs::open_file_system(*site.runtime, "/remote").value();
    prefetcher_.emplace(*this, std::make_shared<ReaderCount>(0));
    local = site.log();
    tiers.emplace(loop(), this, log::testing::table(), *local);
    tiers->set_kind(kind_);
    dirty_ = true;
  }

  const TieredLog::Kind kind_;
  std::unique_ptr<fs::FileSystem> files_;
  BlockCache cache_{4096};
  std::optional<Prefetcher> prefetcher_;
  UploadMetrics metrics_;
  bool dirty_ = true;
};

}  // namespace strom::remote
