#include "model/leader_epochs.h"

#include <algorithm>

namespace strom::model {

void LeaderEpochs::begin(EpochStart start, LeaderEpoch loss_epoch) {
  if (start.epoch <= current_.epoch) return;
  current_ = start;
  if (loss_epoch > loss_.epoch) loss_ = {loss_epoch, start.offset};
}

Offset LeaderEpochs::end_of(LeaderEpoch earlier) const {
  return earlier < loss_.epoch ? std::min(loss_.offset, current_.offset) : current_.offset;
}

}  // namespace strom::model
