// Reads the batches of many terms back from one stream, in a single pass over its objects. Lives on: one
// loop.
#pragma once

#include <functional>

#include "remote/wal/stream.h"

namespace strom::remote::wal {

struct Replay {
  Term term;
  model::Offset from;
  // Where a later span starts. Without one, the term is sealed first, and then read to its end.
  std::optional<model::Offset> until;
  // Receives consecutive batches from `from` on, one call at a time.
  std::function<async::Task<Status>(Slice)> sink;
};

// Returns the outcome of each replay, whose terms are distinct. kCorruptRecord means that acknowledged
// batches are or may be lost; the sink has then received those before the loss. After an error of the store,
// a replay can be repeated from where its sink has got to. `floor` is as for Scanner.
async::Task<std::vector<Status>> replay_stream(Stream stream, uint64_t floor, std::vector<Replay> replays);

}  // namespace strom::remote::wal
