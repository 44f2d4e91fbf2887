#include "remote/loss.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "model/remote_log_paths.h"

namespace strom::remote {

using model::Offset;
using model::RemoteLogManifest;
using model::RemoteSegment;

namespace {

constexpr size_t kDescribedRanges = 5;
constexpr std::string_view kStartInName = ".from-";

void append_range(std::vector<OffsetRange>& ranges, OffsetRange range) {
  if (range.from >= range.to) return;
  if (!ranges.empty() && ranges.back().to == range.from) {
    ranges.back().to = range.to;
  } else {
    ranges.push_back(range);
  }
}

void erase_empty_segments(RemoteLogManifest& manifest) {
  std::erase_if(manifest.segments,
                [](const RemoteSegment& segment) { return segment.logical_start >= segment.logical_end; });
}

}  // namespace

std::string describe_ranges(std::span<const OffsetRange> ranges) {
  std::string text;
  for (const OffsetRange& range : ranges.first(std::min(ranges.size(), kDescribedRanges)))
    text += fmt::format("{}{} to {}", text.empty() ? "" : ", ", range.from, range.to - 1);
  if (ranges.size() > kDescribedRanges) {
    text +=
        fmt::format(" and {} more ranges up to {}", ranges.size() - kDescribedRanges, ranges.back().to - 1);
  }
  return text;
}

bool SegmentDamage::overlaps(OffsetRange other) const {
  return std::ranges::any_of(ranges, [other](const OffsetRange& range) {
    return std::max(range.from, other.from) < std::min(range.to, other.to);
  });
}

std::optional<RemoteLoss> find_loss(const RemoteLogManifest& manifest, const DamageBySegment& damage,
                                    Offset local_start) {
  if (damage.empty()) return std::nullopt;
  const Offset start = manifest.contiguous_start(local_start);
  RemoteLoss loss;
  for (const RemoteSegment& segment : manifest.segments) {
    const auto found = damage.find(segment.id);
    if (found == damage.end()) continue;
    for (const OffsetRange& range : found->second.ranges) {
      append_range(loss.lost, {std::max({range.from, segment.logical_start, start}),
                               std::min({range.to, segment.logical_end, local_start})});
    }
    if (!loss.lost.empty() && loss.reason.empty()) loss.reason = found->second.reason;
  }
  if (loss.lost.empty()) return std::nullopt;
  Offset from = start;
  for (const OffsetRange& range : loss.lost) {
    append_range(loss.intact, {from, range.from});
    from = range.to;
  }
  return loss;
}

void remove_lost(RemoteLogManifest& manifest, const RemoteLoss& loss) {
  for (RemoteSegment& segment : manifest.segments) {
    // A logical range has no holes. The segment with the new start keeps what follows it, and the others
    // keep their first intact range.
    const bool has_start = segment.logical_end > loss.start();
    for (const OffsetRange& range : loss.lost) {
      if (range.to <= segment.logical_start || range.from >= segment.logical_end) continue;
      if (has_start || range.from <= segment.logical_start) {
        segment.logical_start = range.to;
      } else {
        segment.logical_end = range.from;
      }
    }
  }
  erase_empty_segments(manifest);
  STROM_CHECK(manifest.find(loss.start() - 1) == nullptr, "bucket {} still has the lost offset {}",
              manifest.bucket, loss.start() - 1);
}

void replace_tail(RemoteLogManifest& manifest, const std::string& id, Offset from,
                  std::vector<RemoteSegment> copies) {
  const auto replaced = std::ranges::find(manifest.segments, id, &RemoteSegment::id);
  STROM_CHECK(replaced != manifest.segments.end(), "bucket {} has no segment {}", manifest.bucket, id);
  const Offset end = std::exchange(replaced->logical_end, from);
  for (RemoteSegment& copy : copies) {
    STROM_CHECK(copy.start <= from, "INV-7: the copies of bucket {} lack offset {}", manifest.bucket, from);
    copy.logical_start = from;
    copy.logical_end = std::min(copy.end, end);
    from = copy.logical_end;
  }
  STROM_CHECK(from == end, "INV-7: the copies of bucket {} end at {}, not {}", manifest.bucket, from, end);
  manifest.segments.insert(replaced + 1, copies.begin(), copies.end());
  erase_empty_segments(manifest);
}

std::string manifest_file_name(std::string_view uuid, const RemoteLogManifest& manifest) {
  if (manifest.segments.empty()) return fmt::format("{}{}", uuid, model::remote_paths::kManifestSuffix);
  return fmt::format("{}{}{}{}", uuid, kStartInName, manifest.contiguous_start(manifest.end()),
                     model::remote_paths::kManifestSuffix);
}

std::optional<Offset> start_in_manifest_name(std::string_view path) {
  const std::string_view name = path.substr(path.rfind('/') + 1);
  const size_t at = name.find(kStartInName);
  if (at == std::string_view::npos) return std::nullopt;
  const std::string_view digits = name.substr(at + kStartInName.size());
  int64_t start = -1;
  if (std::from_chars(digits.begin(), digits.end(), start).ec != std::errc() || start < 0)
    return std::nullopt;
  return Offset(start);
}

Status check_against_node(const RemoteLogManifest& manifest, const model::RemoteLogNode& node) {
  const std::optional<Offset> start = start_in_manifest_name(node.manifest_path);
  if (!start) return {};
  const Offset readable = manifest.contiguous_start(node.end);
  const RemoteSegment* first = manifest.find(readable);
  // The start may be anywhere in the file that had it.
  if (manifest.end() == node.end && first != nullptr && first->start <= *start) return {};
  return make_error(ErrorCode::kCorruptRecord, "it lacks some of the offsets {} to {}", *start, node.end - 1);
}

}  // namespace strom::remote
