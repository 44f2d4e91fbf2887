// A follower that compares its log with its leader's: one test for each rule of
// docs/decisions/0010-replication.md. Logs are written as what fills each batch of two records: "abc" has the
// offsets 0 to 5, "..cd" begins at 4.
#include "replica/log_match.h"

#include <gtest/gtest.h>

#include "log/log_testing.h"

namespace strom::replica {
namespace {

using model::Offset;
using Kind = MatchStep::Kind;

class Batches {
 public:
  explicit Batches(std::string text) : text_(std::move(text)) {}

  Offset start() const {
    return Offset(2 * static_cast<int64_t>(std::min(text_.find_first_not_of('.'), text_.size())));
  }
  Offset end() const { return Offset(2 * static_cast<int64_t>(text_.size())); }
  // From the one that contains `offset` on.
  Buffer read(Offset offset, size_t count) const {
    Buffer bytes;
    for (size_t i = static_cast<size_t>(offset.value / 2); i < text_.size() && count > 0; ++i, --count) {
      const Buffer batch = log::testing::make_batch(
          {.records = 2, .base_offset = 2 * static_cast<int64_t>(i), .fill = static_cast<uint8_t>(text_[i])});
      bytes.insert(bytes.end(), batch.begin(), batch.end());
    }
    return bytes;
  }
  void cut(Offset offset) { text_.resize(static_cast<size_t>(offset.value / 2)); }
  void start_anew(Offset offset) { text_.assign(static_cast<size_t>(offset.value / 2), '.'); }
  void append(Offset from, const Batches& other) {
    text_ += other.text_.substr(static_cast<size_t>(from.value / 2));
  }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

struct Case {
  std::string follower;
  std::string leader;
  int64_t watermark = 0;
  int64_t epoch_start = -1;  // -1: the leader's end
  bool trusted = true;
  size_t leader_sends = 100;  // batches in one answer
};

// Follows until the logs are the same, and tells what was done: "fetch 3, cut 6, append 6: abcd".
std::string follow(const Case& setup) {
  Batches own(setup.follower);
  const Batches leader(setup.leader);
  const LeaderLog bounds{leader.start(), leader.end(),
                         setup.epoch_start < 0 ? leader.end() : Offset(setup.epoch_start)};
  LogMatch match({own.start(), own.end()}, Offset(setup.watermark), setup.trusted);
  std::string done;
  for (int fetches = 0; fetches < 20; ++fetches) {
    const Offset from = match.next();
    done += fmt::format("fetch {}, ", from);
    const bool refused = from < leader.start() || from > leader.end();
    Buffer theirs = refused ? Buffer() : leader.read(from, setup.leader_sends);
    Buffer ours;
    for (Kind last = Kind::kReadOn; last != Kind::kFetch;) {
      const OwnLog log{own.start(), own.end()};
      const auto step = refused && last == Kind::kReadOn ? match.refused(log, bounds)
                                                         : match.compare(log, bounds, ours, theirs);
      if (!step.ok()) return done + std::string(error_name(step.code()));
      last = step->kind;
      theirs.erase(theirs.begin(), theirs.begin() + static_cast<ptrdiff_t>(step->same_bytes));
      ours.clear();
      if (last == Kind::kReadOn) ours = own.read(match.next(), 1);
      if (last == Kind::kCut) {
        own.cut(step->at);
        done += fmt::format("cut {}, ", step->at);
      }
      if (last == Kind::kStartAnew) {
        own.start_anew(step->at);
        done += fmt::format("start anew {}, ", step->at);
      }
      if (last == Kind::kAppend) {
        done += fmt::format("append {}: ", own.end());
        own.append(own.end(), leader);
        return done + own.text();
      }
    }
  }
  return done + "no end";
}

// Contents are compared, from the last batch below the watermark on: what differs goes, and so does what the
// leader does not have.
TEST(LogMatch, CutsAtTheFirstDifference) {
  EXPECT_EQ(follow({"abc", "abcd", 6}), "fetch 5, append 6: abcd");
  EXPECT_EQ(follow({"abc", "abc", 2}), "fetch 1, append 6: abc");
  EXPECT_EQ(follow({"abXYZ", "abcd", 4}), "fetch 3, cut 4, append 4: abcd");
  EXPECT_EQ(follow({"abcXd", "abcdd", 2}), "fetch 1, cut 6, append 6: abcdd") << "as long as the leader's";
  EXPECT_EQ(follow({"abcde", "abc", 4}), "fetch 3, cut 6, append 6: abc");
  EXPECT_EQ(follow({"XY", "ab", 0}), "fetch 0, cut 0, append 0: ab");
  EXPECT_EQ(follow({"", "ab", 0}), "fetch 0, append 0: ab");
  EXPECT_EQ(follow({"ab", "", 0}), "fetch 0, cut 0, append 0: ");
}

// One answer may hold less than is to be compared.
TEST(LogMatch, ComparesPieceByPiece) {
  EXPECT_EQ(follow({.follower = "abcdX", .leader = "abcdef", .watermark = 4, .leader_sends = 2}),
            "fetch 3, fetch 6, cut 8, append 8: abcdef");
}

// INV-3: below a watermark that can be trusted nothing is removed, whatever the leader has.
TEST(LogMatch, KeepsWhatLiesBelowTheWatermark) {
  EXPECT_EQ(follow({"abcd", "abXd", 6}), "fetch 5, LOG_STORAGE_EXCEPTION");
  EXPECT_EQ(follow({"abcd", "ab", 6}), "fetch 5, LOG_STORAGE_EXCEPTION");
  EXPECT_EQ(follow({"abcd", "abc", 8}), "fetch 7, LOG_STORAGE_EXCEPTION");
  EXPECT_EQ(follow({"..cd", "a", 4}), "fetch 4, LOG_STORAGE_EXCEPTION");
}

// After a loss the watermark promises nothing. The follower learns first where the epoch began, and goes back
// from there, twice as far each time, until a batch is the same. None of its fetches before says that the
// logs are the same behind the start of the epoch.
TEST(LogMatch, GoesBackAfterALoss) {
  EXPECT_EQ(follow({"abcdefgh", "abcdefgXY", 16, 14, false}),
            "fetch -1, fetch 13, cut 14, append 14: abcdefgXY");
  EXPECT_EQ(follow({"abcVWXYZ", "abcdefghij", 16, 16, false}),
            "fetch -1, fetch 15, fetch 14, fetch 12, fetch 8, fetch 0, cut 6, append 6: abcdefghij");
  EXPECT_EQ(
      follow({"VWXYZ", "abcdefghij", 10, 10, false}),
      "fetch -1, fetch 9, fetch 8, fetch 6, fetch 2, fetch 0, fetch -1, start anew 0, append 0: abcdefghij");
  EXPECT_EQ(follow({"abcd", "ab", 8, 4, false}), "fetch -1, fetch 3, cut 4, append 4: ab");
}

// A leader's log may begin behind what the follower has, or behind its watermark: what can't be compared is
// not kept.
TEST(LogMatch, LogsBeginAnywhere) {
  EXPECT_EQ(follow({"abc", "..cd", 6}), "fetch 5, append 6: abcd");
  EXPECT_EQ(follow({"abcX", "...d", 6}), "fetch 5, fetch 6, cut 6, append 6: abcd");
  EXPECT_EQ(follow({"ab", "...de", 4}), "fetch 3, start anew 6, append 6: ...de");
  EXPECT_EQ(follow({"abcX", "...de", 4}), "fetch 3, start anew 6, append 6: ...de");
  EXPECT_EQ(follow({"..cd", "abcde", 4}), "fetch 4, append 8: ..cde");
  EXPECT_EQ(follow({"..cd", "a", 4, 2, false}), "fetch -1, start anew 0, append 0: a");
  EXPECT_EQ(follow({"abcd", "....ef", 8, 8, false}), "fetch -1, start anew 8, append 8: ....ef");
}

// Retention has passed the start of the leader's epoch, so no batch can be compared.
TEST(LogMatch, TheLeaderCoversALogThatIsNeitherLongerNorDifferent) {
  const OwnLog own{Offset(2), Offset(8)};
  for (const int64_t end : {6, 8, 10}) {
    LogMatch match(own, own.end, false);
    const MatchStep step = match.refused(own, {Offset(4), Offset(end), Offset(0)}).value();
    EXPECT_EQ(step.kind, Kind::kStartAnew);
    EXPECT_EQ(step.is_covered, end >= 8);
  }
  LogMatch match(own, own.end, false);
  const LeaderLog leader{Offset(4), Offset(8), Offset(8)};
  match.refused(own, leader).value();
  while (match.next() != kBeforeAll) {
    const Offset from = match.next();
    match.compare(own, leader, Batches(".XYZ").read(from, 1), Batches("..cd").read(from, 1)).value();
  }
  EXPECT_FALSE(match.refused(own, leader).value().is_covered);
}

// Damage on the way or at the leader is no difference: the own batches stay.
TEST(LogMatch, DamageIsNoDifference) {
  const Batches log("abc");
  LogMatch match({log.start(), log.end()}, Offset(2), true);
  Buffer theirs = log.read(Offset(1), 3);
  theirs.back() ^= 1;
  const Buffer ours = log.read(Offset(1), 3);
  const OwnLog own{log.start(), log.end()};
  EXPECT_EQ(match.compare(own, {log.start(), log.end(), log.end()}, ours, theirs).code(),
            ErrorCode::kCorruptRecord);
}

}  // namespace
}  // namespace strom::replica
