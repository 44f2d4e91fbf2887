// The commits that repair what an audit has found, or give it up.
#include <algorithm>
#include <set>

#include "base/logging.h"
#include "remote/log_audit.h"
#include "remote/log_uploader.h"
#include "remote/manifest_rebuild.h"
#include "remote/segment_files.h"

namespace strom::remote {

using async::Task;
using model::Offset;
using model::RemoteLogManifest;
using model::RemoteSegment;

namespace {

std::set<std::string> segment_ids(const RemoteLogManifest& manifest) {
  std::set<std::string> ids;
  for (const RemoteSegment& segment : manifest.segments) ids.insert(segment.id);
  return ids;
}

}  // namespace

Task<Status> LogUploader::repair() {
  base_ = STROM_CO_TRY(co_await log_.remote());
  LogAudit& audit = log_.audit();
  audit.prune();
  // Nothing is committed over a manifest that may come back together with the missing segments.
  if (!audit.has_damage() || (base_->rebuilt && audit.loss())) co_return Status();
  Repair repair{base_->manifest};
  if (audit.take_news()) STROM_CO_TRY(co_await use_equal_segments(repair));
  const Status healed = co_await heal(repair);
  if (!healed.ok() && base_->rebuilt) {
    (void)co_await discard({.segments = std::move(repair.added)});
    co_return healed;
  }
  STROM_CO_TRY(co_await commit_repair(std::move(repair)));
  co_return healed;
}

Task<Result<std::optional<RemoteLoss>>> LogUploader::accept_loss(int64_t request) {
  base_ = STROM_CO_TRY(co_await log_.remote());
  LogAudit& audit = log_.audit();
  audit.prune();
  Repair repair{base_->manifest};
  STROM_CO_TRY(co_await use_equal_segments(repair));
  if (const Status healed = co_await heal(repair); !healed.ok()) {
    (void)co_await discard({.segments = std::move(repair.added)});
    co_return healed.error();
  }
  const auto loss = find_loss(repair.manifest, audit.damage(), log_.local().start_offset());
  if (loss) {
    remove_lost(repair.manifest, *loss);
    audit.accepted() = LogAudit::Accepted{request, *loss};
  }
  STROM_CO_TRY(co_await commit_repair(std::move(repair)));
  if (loss) {
    log_warn("remote", "gave up lost remote offsets bucket={} table={} lost={} intact={} start={}",
             base_->manifest.bucket, base_->manifest.path, describe_ranges(loss->lost),
             loss->intact.empty() ? "none" : describe_ranges(loss->intact), loss->start());
  }
  const auto& accepted = audit.accepted();
  co_return accepted && accepted->request == request ? std::optional(accepted->loss) : std::nullopt;
}

// The manifest may be what is corrupt, with a wrong ID or size, or an orphan may be a second copy.
Task<Status> LogUploader::use_equal_segments(Repair& repair) {
  const DamageBySegment damage = log_.audit().damage();
  if (damage.empty() || base_->rebuilt) co_return Status();
  const std::set<std::string> used = segment_ids(repair.manifest);
  for (const std::string& id : STROM_CO_TRY(co_await list_segments(store_, base_->directory))) {
    if (used.contains(id) && !damage.contains(id)) continue;
    const auto found = STROM_CO_TRY(co_await describe_segment(store_, base_->directory, id));
    const auto equal = std::ranges::find_if(repair.manifest.segments, [&](const RemoteSegment& segment) {
      // Compaction leaves different records under the same bounds.
      if (!found || (segment.id != id && (segment.compacted || found->compacted))) return false;
      return damage.contains(segment.id) && segment.start == found->start && segment.end == found->end &&
             segment.max_timestamp == found->max_timestamp &&
             (segment.id == id ? segment.bytes != found->bytes : !used.contains(id));
    });
    if (equal == repair.manifest.segments.end()) continue;
    if (STROM_CO_TRY(co_await scan_segment(store_, base_->directory, *found))) continue;
    log_.audit().forget_damage(equal->id);
    equal->id = id;
    equal->bytes = found->bytes;
  }
  co_return Status();
}

Task<Status> LogUploader::heal(Repair& repair) {
  STROM_CO_TRY(co_await heal_base(repair));
  log::Log& local = log_.local();
  const Offset base_end = base_->manifest.base_end();
  for (const RemoteSegment& segment : base_->manifest.segments) {
    if (segment.logical_end <= base_end) continue;
    const OffsetRange range{std::max(segment.logical_start, local.start_offset()), segment.logical_end};
    const auto damage = log_.audit().damage().find(segment.id);
    if (damage == log_.audit().damage().end() || !damage->second.overlaps(range)) continue;
    if (round_.cancelled()) co_return cancelled_error();
    if (!is_placeholder(segment) && STROM_CO_TRY(co_await log_.audit().restore(*base_, segment))) continue;
    // Another replica rolled it, or only its end is still local.
    if (local.segments().back().base_offset < range.to) STROM_CO_TRY(co_await local.roll());
    STROM_CO_TRY(co_await local.flush());
    auto copies = STROM_CO_TRY(co_await upload_range(range, repair));
    replace_tail(repair.manifest, segment.id, range.from, std::move(copies));
  }
  co_return Status();
}

// Local records replace the whole rest of the base. Otherwise they could follow the removal of their
// tombstones from a later segment, and deleted keys would come back.
Task<Status> LogUploader::heal_base(Repair& repair) {
  log::Log& local = log_.local();
  OffsetRange range{local.start_offset(), base_->manifest.base_end()};
  const auto first = std::ranges::find_if(base_->manifest.segments, [&](const RemoteSegment& segment) {
    const auto damage = log_.audit().damage().find(segment.id);
    return damage != log_.audit().damage().end() && damage->second.overlaps(range);
  });
  if (first == base_->manifest.segments.end()) co_return Status();
  range.from = std::max(range.from, first->logical_start);
  if (range.from >= range.to || base_->manifest.contiguous_start(range.to) > range.from) co_return Status();
  if (round_.cancelled()) co_return cancelled_error();
  if (local.segments().back().base_offset < range.to) STROM_CO_TRY(co_await local.roll());
  STROM_CO_TRY(co_await local.flush());
  std::vector<RemoteSegment> copies = STROM_CO_TRY(co_await upload_range(range, repair));
  // From the last on, so that each ends where a segment does.
  for (auto copy = copies.rbegin(); copy != copies.rend(); ++copy) {
    copy->logical_start = std::max(copy->start, range.from);
    copy->logical_end = std::exchange(range.to, copy->logical_start);
    repair.manifest.replace(*copy);
  }
  co_return Status();
}

Task<Result<std::vector<RemoteSegment>>> LogUploader::upload_range(OffsetRange range, Repair& repair) {
  std::vector<RemoteSegment> copies;
  for (const log::SegmentInfo& segment : log_.local().segments()) {
    if (segment.end_offset <= range.from) continue;
    if (segment.active || segment.base_offset > range.from || segment.end_offset > round_.high_watermark)
      break;
    copies.push_back(STROM_CO_TRY(co_await upload(segment)));
    repair.added.push_back(copies.back().id);
    range.from = segment.end_offset;
    if (range.from >= range.to) co_return copies;
  }
  co_return make_error(ErrorCode::kStorage,
                       "waiting for a closed and replicated local segment with offset {}, to upload it again",
                       range.from);
}

Task<Status> LogUploader::commit_repair(Repair repair) {
  // A placeholder before a gap stands for nothing that could be read.
  const Offset start = repair.manifest.contiguous_start(log_.local().start_offset());
  for (const RemoteSegment& segment : repair.manifest.segments) {
    if (!is_placeholder(segment) || segment.logical_end <= start) continue;
    (void)co_await discard({.segments = std::move(repair.added)});
    co_return make_error(ErrorCode::kStorage, "offset {} left the local log during the repair",
                         segment.logical_start);
  }
  std::erase_if(repair.manifest.segments, is_placeholder);
  const std::set<std::string> used = segment_ids(repair.manifest);
  Listing obsolete;
  for (const std::string& id : repair.added) {
    if (!used.contains(id)) obsolete.segments.push_back(id);
  }
  if (repair.manifest == base_->manifest && !log_.audit().needs_commit())
    co_return co_await discard(std::move(obsolete));
  for (const RemoteSegment& segment : base_->manifest.segments) {
    if (!used.contains(segment.id) && !is_placeholder(segment)) obsolete.segments.push_back(segment.id);
  }
  if (base_->rebuilt) STROM_CO_TRY(co_await keep_unused_segments(repair));
  // The lost manifest may have had the only remote copy of the writers, and an idle bucket uploads no other.
  if (base_->rebuilt && !repair.manifest.segments.empty()) {
    const RemoteSegment& last = repair.manifest.segments.back();
    repair.manifest.inline_writers = co_await writers_to_inline({.base_offset = last.start,
                                                                 .end_offset = repair.manifest.copied_end,
                                                                 .bytes = last.bytes,
                                                                 .max_timestamp = last.max_timestamp});
  }
  const auto permit = STROM_CO_TRY(co_await commit(std::move(repair.manifest), std::move(repair.added)));
  log_.audit().prune();
  log_info("remote", "committed a repaired remote log bucket={} table={} segments={}", base_->manifest.bucket,
           base_->manifest.path, used.size());
  co_return co_await release(permit, std::move(obsolete));
}

// Without the manifest, nothing proves that these were never committed. If the metadata was restored from a
// backup, they may hold the only copy of later rows.
Task<Status> LogUploader::keep_unused_segments(const Repair& repair) {
  std::set<std::string> known = segment_ids(base_->manifest);
  known.insert(repair.added.begin(), repair.added.end());
  for (const std::string& id : STROM_CO_TRY(co_await list_segments(store_, base_->directory))) {
    if (known.contains(id)) continue;
    const std::string directory = base_->directory + "/" + id;
    STROM_CO_TRY(
        co_await store_.files().write(store_.loop(), fmt::format("{}/{}", directory, kKeepMarker), {}));
    log_warn("remote", "keeping a segment that the rebuilt manifest does not use bucket={} directory={}",
             base_->manifest.bucket, directory);
  }
  co_return Status();
}

}  // namespace strom::remote
