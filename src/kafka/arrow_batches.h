// Converts the stored batches of a topic to the Arrow batches that Fluss clients read, with the columns of
// model::topic_schema(). Pure; any thread. Format: docs/formats/kafka.md.
#pragma once

#include "format/batch_converter.h"
#include "kafka/hidden_batches.h"
#include "kafka/stored_batch.h"

namespace strom::kafka {

struct ArrowRequest {
  model::Offset from{0};                // earlier records are left out
  std::vector<int32_t> positions = {};  // of the wanted columns, ascending and valid; empty for all
  // The limits of the result, as in a log read.
  size_t max_bytes = SIZE_MAX;
  bool at_least_one_batch = true;
  size_t largest_batch = SIZE_MAX;
  HiddenBatches hidden = {};
};

// An Arrow batch has consecutive offsets and a bounded size, so one Kafka batch may become several, and the
// result may stop inside one. If compaction has removed a batch's last record, an empty batch takes its
// offset. Hidden batches leave a gap, which ends in an empty batch if no row follows it. A corrupt batch ends
// the result, and is returned as kCorruptRecord if nothing precedes it.
Result<format::ConvertedBatches> to_arrow(ByteView stored, const ArrowRequest& request);

}  // namespace strom::kafka
