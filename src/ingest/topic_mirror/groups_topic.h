// GroupTopic: what copying the offsets of consumer groups needs to know of a mirrored topic. Any thread.
#pragma once

#include <cstdint>
#include <vector>

#include "async/event_loop.h"
#include "model/ids.h"

namespace strom::ingest::topic_mirror {

struct GroupTopic {
  model::TableId table;  // of the target; a resync changes it
  // By partition, the offset up to which the target has acknowledged the source's log. After the promotion,
  // the final offsets. No copied offset exceeds it.
  std::vector<int64_t> ends = {};
  bool promoted = false;
  // When the last check began that found the source topic neither recreated nor truncated. Offsets are
  // copied only within 20 s of such a check, and move backwards or are deleted only after a later one.
  // So it must advance every few seconds, also while the topic is idle and after its promotion.
  async::Instant checked = {};
};

}  // namespace strom::ingest::topic_mirror
