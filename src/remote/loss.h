// The offsets that a bucket's remote log has lost, and the edits of a manifest that repair or give them up.
//
//     |--- intact ---|--- lost ---|--- remote ---|--- local ---|
//                                 ^ the start of the log once the loss is accepted
//
// Pure; any thread. Format: docs/formats/remote-log.md.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "model/remote_log.h"

namespace strom::remote {

struct OffsetRange {
  model::Offset from;
  model::Offset to;  // exclusive
  friend bool operator==(const OffsetRange&, const OffsetRange&) = default;
};

// Returns text such as "0 to 9, 20 to 29", with inclusive ends, of the first few ranges.
std::string describe_ranges(std::span<const OffsetRange> ranges);

// The offsets of one remote segment that cannot be read.
struct SegmentDamage {
  std::vector<OffsetRange> ranges;  // sorted, and never empty
  std::string reason;               // names the file
  // The modification time of the file that was read; absent if the file is missing.
  std::optional<int64_t> modified_ms = std::nullopt;

  bool overlaps(OffsetRange other) const;
};
using DamageBySegment = std::map<std::string, SegmentDamage>;  // by segment ID

struct RemoteLoss {
  std::vector<OffsetRange> lost;    // in neither tier; sorted, and never empty
  std::vector<OffsetRange> intact;  // readable, but before start()
  std::string reason;               // of the first lost range

  model::Offset start() const { return lost.back().to; }
};

// Returns the damaged offsets that readers can ask for and that the local log does not have.
std::optional<RemoteLoss> find_loss(const model::RemoteLogManifest& manifest, const DamageBySegment& damage,
                                    model::Offset local_start);

// Removes the lost offsets from the manifest, which leaves a gap before `loss.start()`. Segments with intact
// rows stay in it, so that their files are kept until they expire.
void remove_lost(model::RemoteLogManifest& manifest, const RemoteLoss& loss);

// Serves the offsets of segment `id` from `from` on from `copies`, which must be sorted and cover them.
void replace_tail(model::RemoteLogManifest& manifest, const std::string& id, model::Offset from,
                  std::vector<model::RemoteSegment> copies);

// A manifest's file name records its first readable offset. The metadata node keeps that name, so a rebuild
// can tell lost segments from expired ones.
std::string manifest_file_name(std::string_view uuid, const model::RemoteLogManifest& manifest);
// Returns nothing for the names of empty manifests, of earlier versions and of Fluss.
std::optional<model::Offset> start_in_manifest_name(std::string_view path);
// Returns kCorruptRecord if the manifest lacks offsets that it had when `node` was written.
Status check_against_node(const model::RemoteLogManifest& manifest, const model::RemoteLogNode& node);

}  // namespace strom::remote
