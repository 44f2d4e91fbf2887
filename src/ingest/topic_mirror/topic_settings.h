// Derives the settings of a mirrored topic from those of its source and from --set. What cannot be read or
// expressed errs towards keeping records. Pure; any thread. Usage: docs/reference/mirroring.md.
#pragma once

#include <optional>
#include <vector>

#include "client/admin.h"
#include "ingest/topic_mirror/topic_survey.h"
#include "kafka/compression.h"
#include "model/mirror_report.h"

namespace strom::ingest::topic_mirror {

struct TargetSettings {
  model::TableDescriptor descriptor;  // of a new target, without its bucket count and start offsets
  std::optional<kafka::Compression> compression = std::nullopt;  // absent: that of the source's batches
  // Whether the source may compact the topic, and for how long it then keeps a tombstone.
  bool source_compacts = true;
  Millis delete_retention{0};
  // --set deletes records that the source keeps, so retention does not wait for the source.
  bool expires_earlier = false;
  std::vector<model::MirrorFinding> findings = {};
};

// Whether the setting matters even if the topic does not override it.
bool needs_default_of(std::string_view setting);

// `overrides` has table options, custom properties, and topic settings under Kafka's names. Fails with
// kInvalidConfig only because of those.
Result<TargetSettings> target_settings(const std::string& topic, const SourceSettings& source,
                                       const model::Properties& overrides);

// Returns what gives an existing target the topic settings of `wanted`. Its other properties stay.
std::vector<client::PropertyChange> settings_changes(const model::TableInfo& target,
                                                     const model::TableDescriptor& wanted);

// Returns the topic settings that a descriptor overrides, under Kafka's names.
model::Properties kafka_settings_of(const model::TableDescriptor& descriptor);

}  // namespace strom::ingest::topic_mirror
