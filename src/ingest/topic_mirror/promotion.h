// PromotionGate: decides for one target of a mirror whether it may be written, when it is ready for
// promotion, and which records came too late. The drivers of topics and tables share it. Pure; any thread.
// Rationale: docs/decisions/0109-mirrors-and-promotion.md. Fluss has no counterpart.
//
// A driver has one gate per target. Between the writes of that target, and at least every 200 ms, it does:
//     gate.follow(*worker.mirror_orders(), now);
//     if (gate.wants_ends(now) || the driver reads them anyway, as it must every few seconds) {
//       ends = the source's ends;  gate.take_ends(ends, now);  // or gate.take_failure(why)
//     }
//     if (gate.wants_settling()) { ...; gate.settled(now); }   // or gate.take_failure(why)
//     if (gate.may_write()) copy records, settings, columns and partitions
//     gate.describe(progress);                                 // also for a stopped target
// Several targets may share one reading of the ends, and one settling. A new gate starts over safely.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "model/mirror_report.h"

namespace strom::ingest::topic_mirror {

// One partition of a topic, or one bucket of a table, in the source.
struct ShardEnd {
  std::string shard;  // model::shard_name()
  int64_t end = 0;    // the high watermark
  // The first offset of the oldest open transaction, if the last stable offset is below `end`.
  std::optional<int64_t> open_transaction = {};
  // The target has acknowledged everything of the source below this offset. After a promotion it stays.
  int64_t mirrored = 0;
};

struct SourceEnds {
  Millis asked{0};  // before the request was sent
  // All of them, from a listing that is as new: partitions that the target lacks too, with `mirrored` at 0.
  std::vector<ShardEnd> shards = {};
  bool copying = false;      // A table's first copy or its replay has not ended, whatever `mirrored` says.
  std::string refusal = {};  // another obstacle that waiting does not end, with its remedy
};

// All times come from one monotonic clock, such as gate_time() of ingest/topic_mirror/targets.h.
class PromotionGate {
 public:
  struct Config {
    std::string table;  // DATABASE.TABLE
    bool topic = true;
    Millis quiet{10'000};  // strom.ingest.promote.quiet-period
  };
  explicit PromotionGate(Config config) : config_(std::move(config)) {}

  void follow(const model::MirrorOrders& orders, Millis now);

  // While this is false, the driver starts no write or change of the target.
  bool may_write() const;
  // The driver then only reads the source's ends, and lets no resync, setting or column reach the target.
  // It keeps the target in its checkpoint and its report.
  bool promoted() const { return promotion_.has_value(); }
  // Requires promoted(). Copied group offsets stop at its final offsets.
  const model::Promotion& promotion() const { return promotion_.value(); }

  // Whether a promotion waits for a new reading.
  bool wants_ends(Millis now) const;
  // Readings must arrive in the order in which they were asked for.
  void take_ends(SourceEnds ends, Millis now);
  // The source is unreachable, the target has stopped, or settling has failed. It lasts until the next
  // reading, so a stopped target gets none. `reason` includes the remedy.
  void take_failure(std::string reason);

  // Whether the driver must now, in this order: wait for its writes in flight; check that the source's
  // history is unchanged, and apply its latest settings and columns; sync schemas and groups with a round
  // that starts now; have the target fsynced, and store a checkpoint.
  bool wants_settling() const { return phase_ == Phase::kSettling; }
  // Call neither follow() nor take_ends() between the start of the settling and this.
  void settled(Millis now);

  // Sets the gate's members of `progress`.
  void describe(model::MirrorProgress& progress) const;

 private:
  enum class Phase : uint8_t {
    kMirroring,
    kSettling,
    kConfirming,  // waits for a reading that was asked for after the settling
    kPrepared,    // The coordinator may commit.
    kSpoiled,     // It was prepared, so the coordinator may still commit, but the source has changed.
  };
  struct Obstacle {
    std::string text;
    bool lasts = false;  // Waiting does not end it.
  };
  std::optional<Obstacle> obstacle() const;
  // These two require a reading.
  std::optional<Obstacle> source_obstacle() const;
  bool is_quiet() const { return ends_.value().asked - still_since_ >= config_.quiet; }
  std::vector<model::ShardRange> late_ranges() const;
  void advance();

  Config config_;
  Phase phase_ = Phase::kMirroring;
  int64_t version_ = -1;  // of the orders
  int64_t request_ = 0;
  Millis requested_{0};
  std::optional<model::Promotion> promotion_;
  std::optional<SourceEnds> ends_;          // the last reading
  Millis still_since_{0};                   // when these ends were first seen, and not before the request
  std::optional<model::ShardRange> moved_;  // the change that began this stillness
  Millis last_news_{0};
  bool read_during_request_ = false;
  bool moved_during_request_ = false;
  std::string failure_;
  std::string settling_failure_;  // It is shown until a settling succeeds.
  Millis settled_{0};
  model::ShardOffsets final_offsets_;
};

}  // namespace strom::ingest::topic_mirror
