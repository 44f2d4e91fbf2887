#include "log/leader_epochs.h"

namespace strom::log {

model::LeaderEpoch LeaderEpochs::get(const model::TableBucket& bucket) const {
  return model::LeaderEpoch(static_cast<int32_t>(file_.get(bucket).value_or(model::Offset(-1)).value));
}

void LeaderEpochs::raise(const model::TableBucket& bucket, model::LeaderEpoch epoch) {
  if (epoch <= get(bucket)) return;
  file_.set(bucket, model::Offset(epoch.value));
  if (unwritten_++ > 0) return;
  pool_.submit([self = shared_from_this()] {
    for (size_t seen = self->unwritten_; seen > 0; seen = self->unwritten_ -= seen) (void)self->file_.write();
  });
}

}  // namespace strom::log
