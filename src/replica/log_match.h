// LogMatch: how a follower finds out up to where its log is the same as its leader's. To be asked after each
// change of the leader or of its epoch, and after a start of this server (INV-3).
//     leader    0 ........ W [9 10][11][12 13]        the follower reads again from the batch before its
//     follower  0 ........ W [9 10][11][12][13]       watermark W on: its batch 12 differs, and must go
// What lies below the watermark was the same on all replicas, unless rows were lost since: then the follower
// goes back until it finds a batch that is the same. Pure: it says what is to be done with the logs. Any
// thread. Why contents are compared: docs/decisions/0010-replication.md. Upstream has no counterpart.
#pragma once

#include <optional>

#include "base/bytes.h"
#include "base/result.h"
#include "model/ids.h"

namespace strom::replica {

// Lies before every log: the leader refuses to read there, and says where its log begins and ends.
inline constexpr model::Offset kBeforeAll{-1};

struct OwnLog {
  model::Offset start;
  model::Offset end;
};
struct LeaderLog {
  model::Offset start;
  model::Offset end;
  model::Offset epoch_start;  // the end when its epoch began
};

struct MatchStep {
  enum class Kind {
    kFetch,      // ask the leader for what comes from next() on
    kReadOn,     // look again, with more batches of the own log, from next() on
    kCut,        // remove the own batches from `at` on; then look again
    kStartAnew,  // remove all own batches, the log begins at `at`; then look again
    kAppend,  // the own log is the leader's; the batches that the leader has sent besides follow at its end
  };
  Kind kind;
  model::Offset at = {};
  size_t same_bytes = 0;  // of the leader's batches: the own log has them, and they are done with
  // With kStartAnew: no batch was found to differ, and the leader's log reaches the own watermark.
  bool is_covered = false;
};

class LogMatch {
 public:
  // `trusted`: what lies below the watermark must be the same, and is never removed.
  LogMatch(OwnLog own, model::Offset watermark, bool trusted);

  // Where the next fetch begins. The logs are the same up to there, unless it lies before the start of the
  // leader's epoch.
  model::Offset next() const { return next_; }

  // refused() when the leader's log has nothing where the fetch began, else compare(). Both fail with
  // kLogStorage when the logs differ where they must be the same: the replica has to go offline, with this
  // reason, and keeps what it has.
  Result<MatchStep> refused(OwnLog own, LeaderLog leader);
  // `theirs`: what the leader sent, whole batches from the one that contains next() on, perhaps none; `ours`:
  // the same of the own log. Other errors: the leader's batches are damaged.
  Result<MatchStep> compare(OwnLog own, LeaderLog leader, ByteView ours, ByteView theirs);

 private:
  Result<MatchStep> differs(OwnLog own, LeaderLog leader);

  const model::Offset watermark_;
  const model::Offset kept_;  // what lies before it is never removed
  model::Offset next_;
  std::optional<model::Offset> same_to_;  // nothing: no batch is known to be the same
  int64_t back_ = 1;                      // how far the next step back is
};

}  // namespace strom::replica
