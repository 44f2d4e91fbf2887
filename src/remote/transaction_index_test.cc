// A topic's aborted ranges on a simulated machine: every read finds the true outcome of each batch, whichever
// tier has it and whichever snapshots are lost.
#include "remote/transaction_index.h"

#include <random>

#include <gtest/gtest.h>

#include "kafka/batch_builder.h"
#include "kafka/stored_batch.h"
#include "remote/tiering_testing.h"
#include "remote/writer_rebuild.h"

namespace strom::remote {
namespace {

using model::Offset;

class TransactionalTopic : public Tiering {
 public:
  explicit TransactionalTopic(uint64_t seed) : Tiering(seed, TieredLog::Kind::kTopic), random(seed) {
    write("/remote/.strom_cluster");
  }
  bool reads_through(const std::string&) const override { return true; }

  // Each batch has one record, so an entry's index is its offset.
  void append(int64_t producer, format::TransactionRole role) {
    Buffer stored;
    if (role == format::TransactionRole::kData) {
      kafka::BatchBuilder builder({.flags = kafka::BatchHeader::kTransactional, .producer_id = producer});
      builder.add({.timestamp = 1});
      const Buffer batch = std::move(builder).finish();
      stored = kafka::to_stored(kafka::RecordBatch::parse(batch).value(),
                                {.writer = model::Producer{producer}.writer()});
    } else {
      stored = kafka::stored_marker({{producer},
                                     model::TransactionNumber(std::ssize(entries)),
                                     role == format::TransactionRole::kCommit},
                                    model::Timestamp(1));
    }
    format::stamp(stored, local->end_offset(), model::Timestamp(site.runtime->clock().wall_ms()));
    site.run(local->append_as_follower(Slice::own(std::move(stored)))).value();
    entries.push_back({producer, role});
  }
  // Producer 0 has long transactions.
  void append_random(uint64_t count) {
    for (; count > 0; --count) {
      const auto producer = static_cast<int64_t>(random() % 4);
      const bool ends = random() % (producer == 0 ? 12 : 3) == 0;
      const auto marker =
          random() % 2 == 0 ? format::TransactionRole::kAbort : format::TransactionRole::kCommit;
      append(producer, ends ? marker : format::TransactionRole::kData);
    }
  }

  // Returns the role of the producer's next marker before `end`, or kNone.
  format::TransactionRole outcome(size_t at, Offset end) const {
    for (size_t i = at; i < static_cast<size_t>(end.value); ++i) {
      if (entries[i].producer == entries[at].producer && entries[i].role != format::TransactionRole::kData)
        return entries[i].role;
    }
    return format::TransactionRole::kNone;
  }
  Offset stable_at(Offset end) const {
    Offset stable(0);
    while (stable < end && outcome(static_cast<size_t>(stable.value), end) != format::TransactionRole::kNone)
      stable = stable.next();
    return stable;
  }

  void check_reads() {
    const Offset end = local->end_offset();
    const Offset stable = local->transactions().last_stable_offset(end);
    ASSERT_EQ(stable, stable_at(end));
    if (const auto remote = committed(); !remote->manifest.segments.empty())
      ASSERT_EQ(site.run(tiers->stable_end(remote)).value(), stable_at(remote->manifest.end()));
    for (Offset from(static_cast<int64_t>(random() % (entries.size() + 1))); from < stable;) {
      const auto found = site.run(
          tiers->read_committed({.from = from, .upper_bound = stable, .max_bytes = 1 + random() % 900}));
      ASSERT_TRUE(found.ok()) << found.error().message;
      for (; from < found->read.next_offset; from = from.next()) {
        const auto at = static_cast<size_t>(from.value);
        if (entries[at].role != format::TransactionRole::kData) continue;
        const auto has_it = [&](const model::AbortedRange& range) {
          return range.producer_id == entries[at].producer && range.first_offset <= from &&
                 from < range.marker_offset;
        };
        ASSERT_EQ(std::ranges::count_if(found->aborted, has_it),
                  outcome(at, end) == format::TransactionRole::kAbort ? 1 : 0)
            << "at offset " << at;
      }
    }
  }

  void lose_snapshots(uint64_t percent) {
    site.run(local->flush()).value();
    for (const log::SegmentInfo& segment : local->segments()) {
      if (random() % 100 < percent) remove(log::snapshot_path(local->path(), segment.base_offset));
    }
    const auto remote = committed();
    for (const model::RemoteSegment& segment : remote->manifest.segments) {
      if (random() % 100 < percent)
        remove(segment_file(remote->directory, segment, model::local_paths::LogFileKind::kWriterSnapshot));
    }
  }
  // Does what a Replica does after its log has been loaded.
  void make_known() {
    if (local->transactions().is_known()) return;
    const Offset start = local->start_offset();
    const auto writers = site.run(rebuild_writers(loop(), *tiers, {start, start})).value();
    site.run(local->reload_writers(log::make_writer_snapshot(writers, start))).value();
    ++repairs;
  }
  void reopen() {
    site.run(local->flush()).value();
    restart(async::Crash::kPowerLoss);
    make_known();
  }

  struct Entry {
    int64_t producer;
    format::TransactionRole role;
  };
  std::vector<Entry> entries;
  std::mt19937_64 random;
  MergeBudget budget;
  int repairs = 0;
};

void truncate_tail(TransactionalTopic& topic) {
  const Offset least = std::max(topic.local->start_offset(), topic.committed()->manifest.copied_end);
  const Offset end = std::max(least, topic.local->end_offset() - static_cast<int64_t>(topic.random() % 12));
  topic.site.run(topic.local->truncate_to(end)).value();
  topic.entries.resize(static_cast<size_t>(end.value));
  topic.make_known();
}

void lose_manifest(TransactionalTopic& topic) {
  if (!topic.node) return;
  topic.remove(topic.node->manifest_path);
  topic.site.run(topic.local->flush()).value();
  topic.restart(async::Crash::kPowerLoss);
  topic.audit().value();
  topic.make_known();
}

TEST(TransactionIndex, FindsEveryOutcomeThroughTieringTruncationAndLostFiles) {
  int repairs = 0;
  int merged = 0;
  for (uint64_t seed = 1; seed <= 24 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    TransactionalTopic topic(seed);
    topic.local_segments = static_cast<int32_t>(1 + seed % 3);
    if (seed % 2 == 0) topic.merge = {{.max_bytes = 16 << 20}, &topic.budget, std::chrono::seconds(1)};
    for (int step = 0; step < 24 && !HasFailure(); ++step) {
      topic.append_random(topic.random() % 24);
      if (topic.random() % 2 == 0) topic.round().value();
      if (topic.random() % 6 == 0) truncate_tail(topic);
      if (seed % 4 > 1 && topic.random() % 4 == 0) topic.lose_snapshots(topic.random() % 2 == 0 ? 100 : 40);
      if (topic.random() % 3 == 0) topic.reopen();
      if (seed % 3 == 0 && step == 16) lose_manifest(topic);
      topic.check_reads();
    }
    repairs += topic.repairs;
    for (const model::RemoteSegment& segment : topic.committed()->manifest.segments)
      merged += segment.bytes > 2000 && segment.transactions.lowest_aborted < segment.end ? 1 : 0;
  }
  EXPECT_GT(repairs, 0);
  EXPECT_GT(merged, 0);
}

// The rebuild starts at the oldest open transaction, so it sees the other's marker but not its batch.
TEST(TransactionIndex, ARebuildKeepsAnAbortWhoseBatchesPrecedeTheOldestOpenTransaction) {
  TransactionalTopic topic(1);
  topic.local_segments = 1;
  topic.append(0, format::TransactionRole::kData);
  for (int i = 0; i < 20; ++i) topic.append(1, format::TransactionRole::kData);
  topic.append(0, format::TransactionRole::kAbort);
  for (int i = 0; i < 20; ++i) topic.append(1, format::TransactionRole::kData);
  topic.round().value();
  topic.lose_snapshots(100);
  topic.restart(async::Crash::kProcess);
  topic.make_known();
  ASSERT_EQ(topic.repairs, 1);
  const auto found =
      topic.site
          .run(topic.tiers->read_committed({.from = Offset(0), .upper_bound = Offset(1), .max_bytes = 1}))
          .value();
  ASSERT_EQ(found.aborted.size(), 1u);
  EXPECT_EQ(found.aborted[0].marker_offset, Offset(21));
}

TEST(TransactionIndex, ARebuildWithoutASnapshotDoesNotClaimTheWritersBeforeItsStart) {
  TransactionalTopic topic(1);
  topic.local_segments = 1;
  for (int i = 0; i < 20; ++i) {
    topic.append(0, format::TransactionRole::kData);
    topic.append(0, format::TransactionRole::kCommit);
  }
  topic.round().value();
  const Offset start = topic.local->start_offset();
  const auto known_from = [&] {
    const auto writers = topic.site.run(rebuild_writers(topic.loop(), *topic.tiers, {start, start})).value();
    return writers.sources().known_from();
  };
  EXPECT_EQ(known_from(), Offset(0));
  topic.lose_snapshots(100);
  EXPECT_GT(known_from(), Offset(0));
}

// A merged segment's snapshot has the ranges of all its sources, so a read needs no rebuild.
TEST(TransactionIndex, AMergeUnitesTheAbortedRanges) {
  TransactionalTopic topic(1);
  for (int i = 0; i < 40; ++i) {
    topic.append(1, format::TransactionRole::kData);
    topic.append(1, format::TransactionRole::kAbort);
    topic.site.run(topic.local->roll()).value();
  }
  topic.round().value();
  topic.merge = {{.max_bytes = 16 << 20}, &topic.budget, std::chrono::seconds(1)};
  topic.round().value();
  const auto remote = topic.committed();
  const model::RemoteSegment& first = remote->manifest.segments.front();
  ASSERT_GT(first.end, Offset(2));
  EXPECT_EQ(first.transactions, model::SegmentTransactions{.lowest_aborted = Offset(0)});
  EXPECT_EQ(model::RemoteLogManifest::parse_json(remote->manifest.to_json()).value(), remote->manifest);
  const std::string text = topic.site.run(read_remote_writers(topic, remote->directory, first)).value();
  const auto state = log::parse_snapshot_transactions(text, first.end).value();
  EXPECT_EQ(state.history().aborted_from, Offset(0));
  EXPECT_EQ(std::ssize(state.history().aborted), first.end.value / 2);
}

TEST(TransactionIndex, ACleanShutdownAfterARollKeepsTheRangesOfThePreviousSegment) {
  TransactionalTopic topic(1);
  topic.append(1, format::TransactionRole::kData);
  topic.append(1, format::TransactionRole::kAbort);
  topic.site.run(topic.local->roll()).value();
  const std::string path = log::snapshot_path(topic.local->path(), Offset(2));
  topic.site.run(topic.local->close()).value();
  const Buffer text = topic.site.runtime->disk().read_file(path).value();
  EXPECT_EQ(log::parse_snapshot_transactions(as_text(text), Offset(2)).value().history().aborted.size(), 1u);
}

TEST(TransactionIndex, ManyAbortsEndASegment) {
  TransactionalTopic topic(1);
  topic.local->set_segment_bytes(1 << 30);
  for (size_t i = 0; i <= log::TransactionState::kAbortsPerSegment; ++i) {
    topic.append(1, format::TransactionRole::kData);
    topic.append(1, format::TransactionRole::kAbort);
  }
  EXPECT_EQ(topic.local->segment_count(), 2u);
  EXPECT_EQ(topic.local->transactions().history().aborted.size(), 1u);
  EXPECT_EQ(topic.site.run(topic.tiers->aborted(Offset(0), topic.local->end_offset())).value().size(),
            log::TransactionState::kAbortsPerSegment + 1);
}

}  // namespace
}  // namespace strom::remote
