#include "ingest/topic_mirror/promotion.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/quantity.h"

namespace strom::ingest::topic_mirror {

namespace {

constexpr Millis kPromotionReadingInterval{250};
// These bound a report and a metadata node. A topic has fewer partitions than the first.
constexpr size_t kMaxFinalOffsets = 10'000;
constexpr size_t kMaxLateRanges = 1000;

// Both readings are sorted by shard. A shard that has gone is no change, since its target keeps its rows.
std::optional<model::ShardRange> first_moved_end(const SourceEnds& before, const SourceEnds& now) {
  std::optional<model::ShardRange> added;
  for (const ShardEnd& shard : now.shards) {
    const auto known =
        std::ranges::lower_bound(before.shards, shard.shard, model::ShorterFirst(), &ShardEnd::shard);
    const bool is_new = known == before.shards.end() || known->shard != shard.shard;
    const int64_t from = is_new ? 0 : known->end;
    if (from != shard.end) return model::ShardRange{shard.shard, from, shard.end};
    if (is_new) added = model::ShardRange{shard.shard};
  }
  return added;
}

int64_t offset_in(const model::ShardOffsets& offsets, const std::string& shard, int64_t absent) {
  const auto found = offsets.find(shard);
  return found == offsets.end() ? absent : found->second;
}

}  // namespace

void PromotionGate::follow(const model::MirrorOrders& orders, Millis now) {
  if (orders.version != 0 && orders.version == version_) return;
  version_ = orders.version;
  if (const auto found = orders.promoted.find(config_.table); found != orders.promoted.end())
    promotion_ = found->second;
  const auto found = orders.requests.find(config_.table);
  const int64_t request = found == orders.requests.end() || promoted() ? 0 : found->second;
  if (request == request_) return;
  request_ = request;
  requested_ = now;
  phase_ = Phase::kMirroring;
  read_during_request_ = moved_during_request_ = false;
  final_offsets_.clear();
  settling_failure_.clear();
}

bool PromotionGate::may_write() const { return !promoted() && phase_ == Phase::kMirroring; }

bool PromotionGate::wants_ends(Millis now) const {
  if (request_ == 0 || phase_ == Phase::kSettling || phase_ == Phase::kSpoiled) return false;
  return !read_during_request_ || phase_ == Phase::kConfirming ||
         now - last_news_ >= std::min(kPromotionReadingInterval, config_.quiet);
}

void PromotionGate::take_ends(SourceEnds ends, Millis now) {
  std::ranges::sort(ends.shards, model::ShorterFirst(), &ShardEnd::shard);
  const std::optional<model::ShardRange> moved = ends_ ? first_moved_end(*ends_, ends) : std::nullopt;
  // The quiet period of a promotion starts with its first reading, whatever earlier ones have shown.
  const bool first = request_ != 0 && !read_during_request_ && ends.asked >= requested_;
  if (!ends_ || moved || first) {
    still_since_ = now;
    moved_ = first ? std::nullopt : moved;
    moved_during_request_ = moved && read_during_request_;
  }
  read_during_request_ = read_during_request_ || first;
  ends_ = std::move(ends);
  last_news_ = now;
  failure_.clear();
  advance();
}

void PromotionGate::take_failure(std::string reason) {
  failure_ = reason.empty() ? "the source did not respond" : std::move(reason);
  if (phase_ == Phase::kSettling) settling_failure_ = failure_;
  advance();
}

void PromotionGate::settled(Millis now) {
  if (phase_ != Phase::kSettling) return;
  phase_ = Phase::kConfirming;
  settled_ = now;
  settling_failure_.clear();
}

void PromotionGate::advance() {
  if (request_ == 0 || phase_ == Phase::kSpoiled) return;
  if (obstacle()) {
    // Once it was prepared, the coordinator may be committing the final offsets.
    phase_ = phase_ == Phase::kPrepared ? Phase::kSpoiled : Phase::kMirroring;
  } else if (phase_ == Phase::kMirroring) {
    phase_ = Phase::kSettling;
  } else if (phase_ == Phase::kConfirming && ends_->asked >= settled_) {
    phase_ = Phase::kPrepared;
    if (ends_->shards.size() > kMaxFinalOffsets) return;
    for (const ShardEnd& shard : ends_->shards) final_offsets_[shard.shard] = shard.end;
  }
}

std::optional<PromotionGate::Obstacle> PromotionGate::source_obstacle() const {
  for (const ShardEnd& shard : ends_->shards) {
    if (shard.mirrored > shard.end) {
      return Obstacle{fmt::format("{} ends at offset {} in the source, but was mirrored up to {}; the source "
                                  "has lost records, so resync the target, or keep its records with --force",
                                  model::shard_text(shard.shard, config_.topic), shard.end, shard.mirrored),
                      true};
    }
    if (!shard.open_transaction) continue;
    return Obstacle{
        fmt::format("{} has an open transaction in the source, from offset {} to the end at {}; "
                    "let its producer commit or abort it, or wait for its timeout",
                    model::shard_text(shard.shard, config_.topic), *shard.open_transaction, shard.end),
        true};
  }
  if (!moved_ || moved_->from == moved_->to || is_quiet()) return std::nullopt;
  return Obstacle{fmt::format("the source is still being written: the end of {} moved from offset {} to {}, "
                              "and must stand still for {}; stop the source's {}",
                              model::shard_text(moved_->shard, config_.topic), moved_->from, moved_->to,
                              format_duration(config_.quiet), config_.topic ? "producers" : "writers"),
                  moved_during_request_};
}

std::optional<PromotionGate::Obstacle> PromotionGate::obstacle() const {
  if (!failure_.empty()) return Obstacle{failure_};
  if (!ends_ || (request_ != 0 && !read_during_request_))
    return Obstacle{"the source's end offsets have not been read yet"};
  if (!ends_->refusal.empty()) return Obstacle{ends_->refusal, true};
  if (auto found = source_obstacle()) return found;
  if (ends_->copying) return Obstacle{"the first copy has not finished; `strom ingest sync` waits for it"};
  for (const ShardEnd& shard : ends_->shards) {
    if (shard.mirrored == shard.end) continue;
    return Obstacle{
        fmt::format("{} is mirrored up to offset {} of {}; `strom ingest sync` waits for the rest",
                    model::shard_text(shard.shard, config_.topic), shard.mirrored, shard.end)};
  }
  if (is_quiet()) return std::nullopt;
  return Obstacle{fmt::format("the source's end offsets have not yet stood still for {}",
                              format_duration(config_.quiet))};
}

std::vector<model::ShardRange> PromotionGate::late_ranges() const {
  std::vector<model::ShardRange> late;
  if (!ends_) return late;
  for (const ShardEnd& shard : ends_->shards) {
    const int64_t from = std::max(offset_in(promotion().final_offsets, shard.shard, shard.mirrored),
                                  offset_in(promotion().accepted, shard.shard, 0));
    if (shard.end > from && late.size() < kMaxLateRanges) late.push_back({shard.shard, from, shard.end});
  }
  return late;
}

void PromotionGate::describe(model::MirrorProgress& progress) const {
  std::optional<Obstacle> found = promoted() ? std::nullopt : obstacle();
  if (!found && phase_ == Phase::kSpoiled)
    found = Obstacle{"the source changed or failed at the last moment"};
  if (!found && !settling_failure_.empty()) found = Obstacle{settling_failure_};
  progress.ready = !promoted() && !found;
  progress.not_ready = found ? found->text : "";
  progress.request = request_;
  progress.refused = request_ != 0 && found && found->lasts;
  progress.failing = !promoted() && !(failure_.empty() && settling_failure_.empty());
  progress.held = phase_ == Phase::kPrepared || phase_ == Phase::kSpoiled;
  progress.final_offsets = phase_ == Phase::kPrepared ? std::optional(final_offsets_) : std::nullopt;
  progress.late = promoted() ? late_ranges() : std::vector<model::ShardRange>();
}

}  // namespace strom::ingest::topic_mirror
