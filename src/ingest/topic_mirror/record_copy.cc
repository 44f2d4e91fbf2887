#include "ingest/topic_mirror/record_copy.h"

#include <algorithm>

#include "base/logging.h"
#include "base/quantity.h"
#include "ingest/topic/history.h"
#include "ingest/topic_mirror/batch_assembly.h"

namespace strom::ingest::topic_mirror {

namespace {

// The target's readers show no negative timestamp but -1.
topic::Sample record_sample(const kafka::Record& record) {
  const auto copy = [](const std::optional<ByteView>& bytes) {
    return bytes ? std::optional(Buffer(bytes->begin(), bytes->end())) : std::nullopt;
  };
  return topic::sample_of({0, record.offset.value, std::max<int64_t>(record.timestamp, -1), copy(record.key),
                           copy(record.value)});
}

}  // namespace

void RecordCopy::resume(int32_t index) {
  constexpr int64_t kBacklogRecords = 1000;
  CopiedPartition& partition = topic_.partitions[index];
  if (partition.fetcher != nullptr || partition.parked || context_.live == nullptr) return;
  if (partition.round == 0 || partition.round < partition.needs_round) return;
  if (!topic_.gate.may_write() && !partition.in_doubt) return;
  const MirroredPartition& position = topic_.state.partitions[index];
  if (topic_.cautious && partition.committed < position.next) return;
  if (partition.start > position.next && !pass_expired(index)) return;
  partition.verifying = position.last && position.last->offset >= partition.start;
  partition.in_doubt = partition.in_doubt && partition.verifying;
  if (partition.started_round == 0) partition.behind = partition.stable - position.next > kBacklogRecords;
  SourceFetcher& fetcher = partition.behind ? *context_.backlog : *context_.live;
  partition.fetcher = &fetcher;
  partition.started_take = fetcher.takes();
  partition.started_round = context_.rounds;
  partition.interruptions = fetcher.interruptions(topic_.name, index);
  partition.broker = -1;
  fetcher.start(topic_.name, index, partition.verifying ? position.last->offset : position.next);
}

// Returns whether the mirror continues after records that the source has deleted before they were read.
bool RecordCopy::pass_expired(int32_t index) {
  constexpr size_t kMaxGaps = 20;
  const CopiedPartition& partition = topic_.partitions[index];
  MirroredPartition& position = topic_.state.partitions[index];
  if (!topic_.gate.may_write()) return false;
  const model::ShardRange gap{model::shard_name(index), position.next, partition.start};
  // Kafka Streams deletes the records of such a topic as soon as it has processed them.
  const bool is_purged = topic_.state.copied && topic_.name.ends_with("-repartition");
  if (is_purged && !partition.consumed) {
    if (!std::exchange(topic_.wants_consumed, true)) context_.supervisor.hurry_listing();
    return false;
  }
  topic_.wants_consumed = false;
  const bool is_consumed = is_purged && *partition.consumed >= partition.start;
  if (topic_.state.copied && !is_consumed) {
    topic_.lose_history(fmt::format("{} expired or were deleted in the source before they were copied",
                                    model::ranges_text({gap}, true)));
    return false;
  }
  if (!accepted(index, topic_.writer->skip_to(model::BucketId(index), model::Offset(gap.to)))) return false;
  position.next = gap.to;
  if (is_consumed) {
    totals_.purged += gap.to - gap.from;
    return true;
  }
  log_warn("ingest", "records expired before the first copy pipeline={} topic={} partition={} from={} to={}",
           worker_.pipeline().name, topic_.name, index, gap.from, gap.to);
  // Once the list is full, the last gap of a partition grows over the later ones.
  const auto earlier = std::ranges::find(topic_.state.gaps.rbegin(), topic_.state.gaps.rend(), gap.shard,
                                         &model::ShardRange::shard);
  if (earlier != topic_.state.gaps.rend() &&
      (earlier->to == gap.from || topic_.state.gaps.size() >= kMaxGaps)) {
    earlier->to = gap.to;
  } else {
    topic_.state.gaps.push_back(gap);
  }
  return true;
}

void RecordCopy::receive(SourceFetcher& from, const FetchedRun& run) {
  const int32_t index = run.partition;
  if (index < 0 || index >= std::ssize(topic_.partitions)) return;
  CopiedPartition& partition = topic_.partitions[index];
  if (partition.fetcher != &from || partition.started_take == from.takes()) return;
  if (!topic_.open || topic_.must_close()) return topic_.stop_fetching();
  const MirroredPartition& position = topic_.state.partitions[index];
  if (!run.error.empty()) {
    // The survey explains a first error, such as that of an offset that has expired.
    if (++partition.failures > 1) error_ = fmt::format("failed to read partition {}: {}", index, run.error);
    return topic_.interrupt(index, true);
  }
  if (!run.records.empty() && partition.broker < 0) partition.broker = run.broker;
  if (partition.interruptions != from.interruptions(topic_.name, index) ||
      (!run.records.empty() && partition.broker != run.broker))
    return topic_.interrupt(
        index, topic_.state.compacted || !position.last || position.last->offset < partition.start);
  const std::span<const kafka::Record> records = pass_known(index, run);
  if (partition.fetcher == nullptr) return;
  if (!records.empty() || run.end > position.next) {
    if (!topic_.gate.may_write()) return topic_.stop_partition(index);
    write_run(from, run, records);
    partition.served = true;
    if (topic_.cautious) topic_.stop_partition(index);
  } else if (!run.end) {
    return;
  }
  if (std::exchange(partition.failures, 0) > 0 &&
      std::ranges::none_of(topic_.partitions, &CopiedPartition::failures))
    error_.clear();
  if (run.end && &from == context_.backlog.get()) {
    partition.behind = false;
    topic_.stop_partition(index);
  }
}

// Compares the records that the target has, and returns the others.
std::span<const kafka::Record> RecordCopy::pass_known(int32_t index, const FetchedRun& run) {
  CopiedPartition& partition = topic_.partitions[index];
  const MirroredPartition& position = topic_.state.partitions[index];
  const auto differs = [&](int64_t offset) {
    topic_.lose_history(fmt::format(
        "partition {} was truncated or recreated in the source: offset {} no longer has what was mirrored",
        index, offset));
    return std::span<const kafka::Record>();
  };
  std::span<const kafka::Record> records = run.records;
  if (partition.verifying) {
    const topic::Sample last = position.last.value();
    // A survey finds out whether a partition that ends before the record has lost it.
    if (run.end && *run.end <= last.offset) return {};
    if (!records.empty() && records.front().offset.value == last.offset) {
      if (record_sample(records.front()) != last) return differs(last.offset);
      records = records.subspan(1);
    } else if (!topic_.state.compacted) {
      return differs(last.offset);
    }
    partition.verifying = partition.in_doubt = false;
  }
  for (; !records.empty() && records.front().offset.value < position.next; records = records.subspan(1)) {
    // The target may have compacted a last tombstone away.
    if (!topic_.state.compacted && !topic_.settings->expires_earlier)
      return differs(records.front().offset.value);
  }
  return records;
}

// A gap in a compacted topic may have had a tombstone, whose key would stay in the target forever.
bool RecordCopy::may_pass_gap(int32_t index, int64_t from, int64_t to) {
  // The time at which the target was complete is known only to a few seconds.
  constexpr Millis kShortestPatience = std::chrono::seconds(30);
  if (!topic_.settings->source_compacts || !topic_.state.partitions[index].last) return true;
  const Millis behind(worker_.wall_ms() - topic_.complete_ms);
  if (!topic_.overdue && behind <= std::max(topic_.settings->delete_retention, kShortestPatience))
    return true;
  topic_.lose_history(
      fmt::format("the mirror was behind for {}, which is longer than the source keeps tombstones "
                  "(delete.retention.ms={}), "
                  "so it may have missed one in {}; if that recurs, raise the setting in the source",
                  format_duration(behind), topic_.settings->delete_retention.count(),
                  model::ranges_text({{model::shard_name(index), from, to}}, true)));
  return false;
}

void RecordCopy::write_run(SourceFetcher& from, const FetchedRun& run,
                           std::span<const kafka::Record> records) {
  const int32_t index = run.partition;
  const model::BucketId bucket(index);
  MirroredPartition& position = topic_.state.partitions[index];
  if (records.empty()) {
    // Otherwise new records would get offsets that consumers have passed.
    if (may_pass_gap(index, position.next, *run.end) &&
        accepted(index, topic_.writer->skip_to(bucket, model::Offset(*run.end))))
      position.next = *run.end;
    return;
  }
  int64_t next = position.next;
  bool has_gap = false;
  for (const kafka::Record& record : records) {
    if (record.offset.value < next || record.header_count > kafka::kMaxRecordHeaders) {
      accepted(index, make_error(ErrorCode::kCorruptRecord,
                                 "the record at offset {} is out of order or has over {} headers",
                                 record.offset, kafka::kMaxRecordHeaders));
      return;
    }
    if (record.offset.value > next && !std::exchange(has_gap, true) &&
        !may_pass_gap(index, next, record.offset.value))
      return;
    next = record.offset.value + 1;
    topic_.partitions[index].newest_ms = std::max(topic_.partitions[index].newest_ms, record.timestamp);
  }
  codec_ = from.compression(run, records.front().offset.value).value_or(codec_);
  const AssemblyOptions options{model::Offset(position.next), topic_.settings->compression.value_or(codec_),
                                run.log_append_time};
  for (Buffer& batch : assemble_batches(records, options)) {
    if (!accepted(index, topic_.writer->write(bucket, std::move(batch)))) return;
  }
  position.next = next;
  position.last = record_sample(records.back());
  (topic_.state.copied ? totals_.later : totals_.copied) += std::ssize(records);
}

// After a failure, the writer is closed, and the next one tells the positions.
bool RecordCopy::accepted(int32_t index, const Status& written) {
  if (written.ok()) return true;
  topic_.stop_fetching();
  if (topic_.writer->failure()) return false;
  topic_.record_stop = fmt::format(
      "partition {} cannot be copied from offset {} on: {}; delete the records up to that one in the source, "
      "and "
      "run `strom ingest resync {} {}`",
      index, topic_.writer->end(model::BucketId(index)), written.error().message, worker_.pipeline().name,
      topic_.name);
  return false;
}

bool RecordCopy::starves() const {
  return std::ranges::any_of(topic_.partitions, [this](const CopiedPartition& partition) {
    return partition.fetcher != nullptr && partition.fetcher == context_.backlog.get() && !partition.served;
  });
}

void RecordCopy::end_turn(bool others_starve) {
  for (int32_t i = 0; i < std::ssize(topic_.partitions); ++i) {
    CopiedPartition& partition = topic_.partitions[i];
    const bool served = std::exchange(partition.served, false);
    if (!others_starve || !served || partition.fetcher != context_.backlog.get()) continue;
    topic_.stop_partition(i);
    partition.parked = true;
  }
}

void RecordCopy::begin_turn() {
  for (CopiedPartition& partition : topic_.partitions) partition.parked = false;
}

}  // namespace strom::ingest::topic_mirror
