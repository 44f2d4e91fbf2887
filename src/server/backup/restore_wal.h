// WalSurvey: the part of a restore that rebuilds the tails of diskless buckets from the indexes of all
// write-ahead streams, whatever the old metadata knows. Lives on: one loop. Format: docs/formats/wal.md.
#pragma once

#include <set>

#include "model/assignment.h"
#include "remote/wal/stream.h"
#include "server/storage/archive.h"

namespace strom::server::backup {

// Records how many objects a stream has committed, after its writer has stopped.
async::Task<Status> mark_stream_closed(const remote::wal::Stream& stream, uint64_t objects);

// Ends all writes to diskless tables. The restore must have been recorded, so that no new stream is used.
async::Task<Status> seal_all_streams(remote::wal::Store store);

class WalSurvey {
 public:
  struct RestoredTail {
    model::WalTail tail;     // its last span has no stream, and starts after the restored rows
    std::string damage;      // why acknowledged rows may be lost; empty if none is known to be
    bool is_proven = false;  // The last stream was closed, so the loss of its newest objects would show.
  };

  // Only reads. `nodes` has the floors of the streams.
  async::Task<Status> read(remote::wal::Store store, const Nodes& nodes);
  std::vector<model::TableBucket> buckets() const;
  // `old` is the last known state of the bucket, and `epoch` its restored leader epoch.
  RestoredTail restore(const model::TableBucket& bucket, const model::LeaderAndIsr& old,
                       model::Offset remote_end, model::LeaderEpoch epoch) const;

 private:
  struct Run {
    model::Offset base;
    model::Offset end;
    bool follows_gap = false;
  };
  struct FoundSpan {
    model::WalSpan span;
    std::vector<Run> runs = {};  // of consecutive batches
  };
  using Spans = std::map<model::LeaderEpoch, FoundSpan>;

  void add(const std::string& stream, const remote::wal::Entry& entry, bool follows_gap);
  std::string damage_of(const std::string& stream) const;

  std::string directory_;
  std::map<model::TableBucket, Spans> spans_;
  std::map<std::string, std::string> damage_;  // has every stream
  std::set<std::string> closed_;
};

}  // namespace strom::server::backup
