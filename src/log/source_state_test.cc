// Source positions in a log: which batches a leader admits, and that positions last as long as the log does.
#include <gtest/gtest.h>

#include "log/log_testing.h"

namespace strom::log {
namespace {

using model::Offset;
using model::SourceId;
using model::SourcePoint;
using model::SourcePosition;

Buffer source_batch(SourcePoint end) {
  return testing::make_batch({.writer = end.writer().value, .sequence = end.sequence().value});
}

ErrorCode append_after(testing::SimSite& site, Log& log, SourcePosition follows, SourcePoint end) {
  return site.run(log.append_as_leader(Slice::own(source_batch(end)), {.follows = follows})).code();
}

TEST(SourceState, EveryPositionFitsAHeaderAndASnapshot) {
  for (const SourceId source : {SourceId(0), model::kMaxSourceId}) {
    for (int shift = 0; shift < 64; ++shift) {
      const SourcePoint point{source, SourcePosition(INT64_MAX >> shift)};
      EXPECT_FALSE(model::Producer::is_producer(point.writer()));
      WriterState state;
      state.sources().restart_at(Offset(shift));
      state.restore(point.writer(), {point.sequence(), Offset(70), 3, model::Timestamp(1)});
      EXPECT_EQ(state.expire(model::Timestamp(1000)), 0U);
      EXPECT_EQ(state.sources().position(source), point.position);
      const std::string json = make_writer_snapshot(state, Offset(71)).json;
      EXPECT_EQ(parse_writer_snapshot(json, Offset(71)).value().sources(), state.sources());
    }
  }
}

TEST(SourceState, ALeaderAdmitsOnlyTheContinuation) {
  testing::SimSite site(1);
  auto log = site.log();
  const SourcePoint five{SourceId(1), SourcePosition(5)};
  const SourcePoint nine{SourceId(1), SourcePosition(9)};
  EXPECT_EQ(site.run(log->append_as_leader(Slice::own(source_batch(five)))).code(),
            ErrorCode::kAuthorization);
  EXPECT_EQ(append_after(site, *log, five.position, nine), ErrorCode::kOutOfOrderSequence);
  EXPECT_EQ(append_after(site, *log, SourcePosition(0), five), ErrorCode::kNone);
  EXPECT_EQ(append_after(site, *log, SourcePosition(0), five), ErrorCode::kOutOfOrderSequence);
  for (const Slice& bad :
       {testing::batch({}), testing::batch({.writer = nine.writer().value, .sequence = -1}),
        Slice::own(source_batch(five)), Slice::own(source_batch({five.source, SourcePosition(4)})),
        testing::concatenated({source_batch(nine), source_batch(nine)})})
    EXPECT_FALSE(site.run(log->append_as_leader(bad, {.follows = five.position})).ok());
  EXPECT_EQ(log->end_offset(), Offset(1));
  EXPECT_EQ(log->sources().position(five.source), five.position);
  site.close(std::move(log));
}

TEST(SourceState, ALogRemembersThatItLostItsPositions) {
  testing::SimSite site(1, testing::small_segments());
  auto log = site.log();
  site.run(log->truncate_fully_and_start_at(Offset(100))).value();
  testing::fill(site, *log, 50);
  site.close(std::move(log));
  log = site.log();
  EXPECT_EQ(log->sources().known_from(), Offset(100));
  site.close(std::move(log));
}

// Rolls, truncates, expires, restarts or crashes the log, or starts it again as a new follower would.
void disturb_source_log(testing::SimSite& site, std::unique_ptr<Log>& log) {
  const auto offset = Offset(static_cast<int64_t>(site.world.random(
      static_cast<uint64_t>(log->start_offset().value), static_cast<uint64_t>(log->end_offset().value))));
  const uint64_t kind = site.world.random(0, 6);
  if (site.world.chance(0.5)) site.run(log->roll()).value();
  if (kind == 0) {
    site.run(log->truncate_to(offset)).value();
  } else if (kind <= 2) {
    site.run(log->delete_segments_before(kind == 1 ? offset : testing::kNoBound,
                                         [](const SegmentInfo&) { return true; }))
        .value();
  } else if (kind == 3) {
    const WriterSnapshot start = site.run(log->writers_at_start()).value();
    site.run(log->truncate_fully_and_start_at(start.offset, start.json)).value();
  } else if (kind == 4) {
    site.close(std::move(log));
    log = site.log();
  } else {
    site.crash(kind == 5 ? async::Crash::kProcess : async::Crash::kPowerLoss, std::move(log));
    site.boot();
    log = site.log();
  }
}

TEST(SourceState, PositionsAlwaysMatchTheLogEnd) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE(seed);
    testing::SimSite site(seed, testing::small_segments());
    auto log = site.log();
    std::vector<std::map<SourceId, SourcePosition>> at_offset(1);
    for (int step = 0; step < 100 && !HasFailure(); ++step) {
      if (site.world.chance(0.6)) {
        auto positions = at_offset.back();
        const SourceId source(static_cast<int32_t>(site.world.random(0, 5)));
        const SourcePosition follows = positions[source];
        positions[source].value += static_cast<int64_t>(site.world.random(1, UINT32_MAX));
        EXPECT_EQ(append_after(site, *log, follows, {source, positions[source]}), ErrorCode::kNone);
        at_offset.push_back(std::move(positions));
      } else {
        disturb_source_log(site, log);
        at_offset.resize(static_cast<size_t>(log->end_offset().value) + 1);
      }
      EXPECT_EQ(log->sources().known_from(), Offset(0));
      EXPECT_EQ(log->sources().entries().size(), at_offset.back().size());
      for (const auto& [source, position] : at_offset.back())
        EXPECT_EQ(log->sources().position(source), position);
    }
    site.close(std::move(log));
  }
}

}  // namespace
}  // namespace strom::log
