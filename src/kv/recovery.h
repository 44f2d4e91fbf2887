// Recovery: brings the state of a bucket to the end of its changelog when this server begins to lead it: its
// own files, else the newest snapshot, then what follows in the changelog, a piece at a time.
//     changelog   |- the store has it -|- replayed into the store -|- replayed into the buffer -|
//                                  opened_at                   watermark                    log end
// Lives on: the bucket's shard; decodes on workers. Upstream counterparts: kv/KvRecoverHelper,
// Replica.initKvTablet.
#pragma once

#include <memory>

#include "async/stop.h"
#include "kv/kv_tablet.h"
#include "kv/pre_write_buffer.h"

namespace strom::kv {

struct RecoveredState {
  std::unique_ptr<Store> store;
  PreWriteBuffer buffer;
  StateMark applied;  // of the store
  StateMark newest;   // with the buffer
  // Null unless the table has had an index since the store was opened. They are closed before the store.
  std::shared_ptr<Indexes> indexes = nullptr;
};

// kKvStorage: the state can't be rebuilt, with the reason, or the server stops. Nobody appends to `log`
// meanwhile. Continues with the store of `standby`, if that has one.
async::Task<Result<RecoveredState>> recover_state(TabletSurroundings surroundings, KvTablet::Spec spec,
                                                  log::Log& log, model::Offset watermark,
                                                  async::StopSource& stop, RecoveredState* standby = nullptr);

// For a follower: brings `state` up to `watermark`, and opens its store if it has none. The log may grow
// meanwhile. After an error the store may still be open, with what `state.applied` says.
async::Task<Status> advance_standby(TabletSurroundings surroundings, KvTablet::Spec spec, log::Log& log,
                                    model::Offset watermark, async::StopSource& stop, RecoveredState& state);

}  // namespace strom::kv
