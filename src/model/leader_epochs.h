// LeaderEpochs: the leader epochs of a bucket's offsets, as Kafka clients see them. Batches store no epoch,
// so all offsets before the current epoch count as written in the previous one:
//     epoch 6  [0 ............ 120)   epoch 7  [120 ...
// An offset's epoch therefore never decreases, and all replicas agree on it. Values only, any thread.
// Format: docs/formats/kafka.md.
#pragma once

#include "model/ids.h"

namespace strom::model {

// The offset at which a leader epoch began. A default one gives every offset the epoch -1.
struct EpochStart {
  LeaderEpoch epoch{-1};
  Offset offset{0};

  // A batch has the epoch of its last offset, since compaction may have stretched it across `offset`.
  LeaderEpoch epoch_of(Offset at) const {
    return at >= offset || epoch.value <= 0 ? epoch : LeaderEpoch(epoch.value - 1);
  }
};

class LeaderEpochs {
 public:
  const EpochStart& current() const { return current_; }
  // Records the start of the replica's epoch. `loss_epoch` is the last epoch that began with lost records.
  // A second start of the same epoch has no effect.
  void begin(EpochStart start, LeaderEpoch loss_epoch);
  // Returns the end of an epoch before the current one. It is below a position that a consumer reached in
  // that epoch only if the records between them were lost.
  Offset end_of(LeaderEpoch earlier) const;

 private:
  EpochStart current_;
  EpochStart loss_;  // the last loss epoch, and the earliest start of an epoch that was seen since
};

}  // namespace strom::model
