#include "ingest/topic_mirror/topic_target.h"

#include <algorithm>

#include "base/logging.h"
#include "client/admin.h"
#include "client/log_scanner.h"
#include "ingest/target.h"
#include "ingest/topic/history.h"
#include "ingest/topic_mirror/targets.h"
#include "ingest/topic_mirror/topic_admission.h"

namespace strom::ingest::topic_mirror {

using async::Task;

namespace {

// A topic whose leaders are down must not keep others from being opened.
constexpr std::chrono::seconds kTargetOpenTimeout{15};
constexpr Millis kDropPoll{20};

Status take_last_sample(const client::LogRows& batch, std::optional<topic::Sample>& last) {
  std::vector<format::RowValue> rows = STROM_TRY(batch.decode());
  if (rows.empty()) return {};
  const auto bytes = [](format::Value& value) {
    return value.is_null() ? std::nullopt : std::optional(std::move(value.get<Buffer>()));
  };
  std::vector<format::Value>& fields = rows.back().fields;
  const auto* time = fields[2].get_if<format::Timestamp>();
  last = topic::sample_of({0, batch.first_offset().value + std::ssize(rows) - 1,
                           time != nullptr ? std::max<int64_t>(time->millis, -1) : -1, bytes(fields[0]),
                           bytes(fields[1])});
  return {};
}

// Returns the last record of the target from `from` to before `to`.
Task<Result<std::optional<topic::Sample>>> read_last_sample(Worker& worker, model::TableInfo table,
                                                            int32_t bucket, int64_t from, int64_t to) {
  const client::ScanOptions options{.columns = {"key", "value", "timestamp"},
                                    .request_bytes = 256 << 10,
                                    .bucket_bytes = 256 << 10,
                                    .patience = kTargetOpenTimeout};
  std::optional<topic::Sample> last;
  const auto take = [&last](const client::LogRows& batch) { return take_last_sample(batch, last); };
  for (int64_t window = 4; !last && to > from; window = std::min(window, INT64_MAX / 16) * 16) {
    const int64_t first = to - std::min(window, to - from);
    const client::BucketRange range{{table.table_id, std::nullopt, model::BucketId(bucket)},
                                    std::nullopt,
                                    model::Offset(first),
                                    model::Offset(to)};
    const auto scanner = co_await client::LogScanner::open_range(worker.connection(), table, options, range,
                                                                 worker.deadline());
    if (!scanner.ok()) co_return topic::retried(scanner.error());
    STROM_CO_TRY(co_await topic::scan_to_end(worker, **scanner, take));
    to = first;
  }
  co_return last;
}

Error refused_admission(const model::MirrorFinding& finding) {
  return make_error(ErrorCode::kInvalidConfig, "{}. {}", finding.message, finding.remedy);
}

}  // namespace

Task<void> TopicTarget::close() {
  topic_.stop_fetching();
  for (size_t i = 0; i < topic_.partitions.size(); ++i) topic_.partitions[i].committed = topic_.mirrored(i);
  topic_.open = topic_.stalled = false;
  if (const auto writer = std::move(topic_.writer)) co_await writer->close();
}

Task<Status> TopicTarget::open() {
  topic_.settings_changed = true;
  if (topic_.resyncs()) STROM_CO_TRY(co_await drop_for_resync());
  if (topic_.state.table_id < 0) {
    const model::TableInfo made = STROM_CO_TRY(co_await make_target());
    topic_.state.table_id = made.table_id.value;
    // The next call goes on. Meanwhile, other topics are created, and share that checkpoint.
    needs_checkpoint_ = context_.supervisor.store_soon();
    co_return Status();
  }
  STROM_CO_TRY(co_await apply_settings());
  const client::TopicWriterOptions options{
      .mirror = own_mark(worker_).writer(), .ages_by_arrival = topic_.is_strom, .memory = context_.memory};
  topic_.writer = STROM_CO_TRY(
      co_await client::TopicWriter::open(worker_.connection(), topic_.path, options,
                                         async::Deadline::after(worker_.loop(), kTargetOpenTimeout)));
  if (topic_.writer->table().table_id.value != topic_.state.table_id)
    co_return make_error(ErrorCode::kNetwork, "table {} was replaced meanwhile", topic_.path);
  STROM_CO_TRY(co_await add_partitions());
  // While the first copy has written nothing, it has missed no tombstone.
  if (std::ranges::any_of(topic_.state.partitions,
                          [](const MirroredPartition& one) { return one.last.has_value(); })) {
    topic_.note_absence();
  } else {
    topic_.state.complete_ms = topic_.complete_ms = worker_.wall_ms();
    topic_.overdue = false;
  }
  for (CopiedPartition& partition : topic_.partitions) {
    partition.in_doubt = true;
    partition.fsynced = 0;
    partition.committed_at = worker_.loop().now();
  }
  topic_.open = true;
  topic_.target_stop.clear();
  co_return Status();
}

// Offsets cannot be written again, so a resync needs a new target.
Task<Status> TopicTarget::drop_for_resync() {
  const auto target = STROM_CO_TRY(co_await find_mirror_target(worker_, topic_.path));
  if (target && model::mirror_of(target->properties) == own_mark(worker_)) {
    STROM_CO_TRY(co_await drop_mirror_target(worker_, topic_.path, target->table_id));
    log_info("ingest", "dropped a mirrored topic for its resync pipeline={} topic={} table_id={}",
             worker_.pipeline().name, topic_.name, target->table_id);
  } else if (target && target->table_id.value == topic_.state.table_id) {
    co_return make_error(client::kSourceFenced, "the topic is being promoted");
  }
  topic_.state = {.resync = worker_.pipeline().resync_revision(topic_.table),
                  .compacted = topic_.settings->source_compacts};
  topic_.holds.clear();
  // The server that responds may still know the old table.
  for (const async::Deadline deadline = worker_.deadline(); target && !deadline.passed(worker_.loop());) {
    const auto left = STROM_CO_TRY(co_await find_mirror_target(worker_, topic_.path));
    if (!left || left->table_id != target->table_id || !model::mirror_of(left->properties) ||
        worker_.stopping())
      break;
    co_await worker_.pause(kDropPoll);
  }
  co_return Status();
}

Task<Result<model::TableInfo>> TopicTarget::make_target() {
  const std::string topic_id = topic_.topic_id;
  const std::string cluster_id = topic_.cluster_id;
  model::TableDescriptor descriptor = topic_.settings->descriptor;
  std::vector<model::Offset> starts;
  starts.reserve(topic_.partitions.size());
  for (const CopiedPartition& partition : topic_.partitions) starts.emplace_back(partition.start);
  descriptor.distribution = model::Distribution{static_cast<int32_t>(starts.size())};
  client::set_start_offsets(descriptor.properties, starts);
  const CandidateTopic source{topic_.name, starts.size(), topic_.source_is_mirror};
  const Admission admission = STROM_CO_TRY(co_await admit_topic(worker_, source));
  if (admission.finding) co_return refused_admission(*admission.finding);
  model::TableInfo target =
      STROM_CO_TRY(co_await create_mirror_target(worker_, topic_.path, std::move(descriptor)));
  if (admission.action != model::mirror_action::kCreate) {
    STROM_CO_TRY(co_await adopt_target(target));
  } else if (model::mirror_of(target.properties) != own_mark(worker_)) {
    co_return make_error(ErrorCode::kNetwork, "a client has created the topic meanwhile");
  }
  topic_.state.topic_id = topic_id;
  topic_.state.cluster_id = cluster_id;
  co_return target;
}

// The target is a client's empty topic, or one that an earlier worker made just before it ended.
Task<Status> TopicTarget::adopt_target(model::TableInfo target) {
  STROM_CO_TRY(co_await claim_mirror_target(worker_, topic_.path, target.table_id));
  client::Admin admin(worker_.connection());
  const auto ends = STROM_CO_TRY(
      co_await admin.offsets({topic_.path, std::nullopt}, client::Position::latest(), worker_.deadline()));
  bool fits = ends.size() <= topic_.partitions.size();
  for (int32_t i = 0; i < std::ssize(ends); ++i) {
    fits = fits && ends[i].value <= topic_.partitions[i].start;
    if (ends[i] <= target.options.topic.start_offset(model::BucketId(i))) continue;
    STROM_CO_TRY(co_await release_mirror_target(worker_, topic_.path, target.table_id));
    co_return make_error(ErrorCode::kNetwork, "a client has written to the topic meanwhile");
  }
  if (fits) co_return Status();
  STROM_CO_TRY(co_await drop_mirror_target(worker_, topic_.path, target.table_id));
  co_return make_error(ErrorCode::kNetwork, "the source's topic was recreated before its copy began");
}

Task<Result<model::TableInfo>> TopicTarget::find_own_target() {
  auto target = STROM_CO_TRY(co_await find_mirror_target(worker_, topic_.path));
  if (!target || target->table_id.value != topic_.state.table_id) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "the copy was dropped; {} makes a new one, and `strom table undrop {}` continues it "
                         "unless it was purged or deleted by a Kafka client",
                         resync_command(worker_.pipeline(), topic_.name), topic_.path);
  }
  if (model::mirror_of(target->properties) != own_mark(worker_))
    co_return make_error(client::kSourceFenced, "the topic is being promoted");
  co_return *std::move(target);
}

Task<Status> TopicTarget::apply_settings() {
  while (topic_.settings_changed) {
    const size_t applied = topic_.source_settings_hash;
    const model::TableInfo target = STROM_CO_TRY(co_await find_own_target());
    std::vector<client::PropertyChange> changes = settings_changes(target, topic_.settings->descriptor);
    if (!changes.empty()) {
      client::Admin admin = worker_.admin();
      const size_t count = changes.size();
      STROM_CO_TRY(co_await admin.alter_table(topic_.path, std::move(changes), worker_.deadline()));
      log_info("ingest", "altered a mirrored topic pipeline={} topic={} settings={}", worker_.pipeline().name,
               topic_.name, count);
    }
    topic_.settings_changed = applied != topic_.source_settings_hash;
  }
  co_return Status();
}

// It also finds the positions of the partitions that the writer has not continued yet.
Task<Status> TopicTarget::add_partitions() {
  const int32_t existing = topic_.writer->bucket_count();
  std::vector<model::Offset> starts;
  for (int32_t i = 0; i < std::ssize(topic_.partitions) && (i < existing || topic_.partitions[i].round > 0);
       ++i) {
    // Once the first copy has ended, a later start of an existing partition means that records were lost.
    starts.emplace_back(i >= existing || (!topic_.state.copied && !topic_.open) ? topic_.partitions[i].start
                                                                                : 0);
  }
  starts.resize(std::max<size_t>(starts.size(), existing), model::Offset(0));
  STROM_CO_TRY(co_await topic_.writer->add_buckets(starts, worker_.deadline()));
  for (int32_t i = existing; topic_.state.copied && i < std::ssize(starts); ++i) {
    if (starts[i].value > 0) topic_.state.gaps.push_back({model::shard_name(i), 0, starts[i].value});
  }
  co_return co_await find_positions();
}

Task<Status> TopicTarget::find_positions() {
  const auto count = static_cast<size_t>(topic_.writer->bucket_count());
  topic_.partitions.resize(std::max(topic_.partitions.size(), count));
  topic_.state.partitions.resize(std::min(topic_.state.partitions.size(), count));
  std::vector<model::Offset> starts;
  for (size_t i = topic_.open ? topic_.state.partitions.size() : 0; i < count; ++i) {
    const model::BucketId bucket(static_cast<int32_t>(i));
    const int64_t end = topic_.writer->end(bucket).value;
    MirroredPartition position =
        i < topic_.state.partitions.size() ? topic_.state.partitions[i] : MirroredPartition();
    const int64_t first = topic_.writer->table().options.topic.start_offset(bucket).value;
    if (position.next != end && end > first) {
      if (starts.empty()) {
        client::Admin admin(worker_.connection());
        starts = STROM_CO_TRY(co_await admin.offsets({topic_.path, std::nullopt},
                                                     client::Position::earliest(), worker_.deadline()));
        starts.resize(count, model::Offset(0));
      }
      const int64_t from = std::max({starts[i].value, first, position.next < end ? position.next : 0});
      const auto last =
          STROM_CO_TRY(co_await read_last_sample(worker_, topic_.writer->table(), bucket.value, from, end));
      if (last || from != position.next) position.last = last;
    }
    if (end <= first) position.last.reset();
    position.next = topic_.partitions[i].committed = end;
    topic_.state.partitions.resize(std::max(topic_.state.partitions.size(), i + 1));
    topic_.state.partitions[i] = position;
  }
  co_return Status();
}

Task<Status> TopicTarget::fsync() {
  // A bucket whose leaders are down must not keep its writer's memory for long.
  constexpr std::chrono::seconds kFsyncTimeout{3};
  const int64_t refreshes = topic_.refreshes;
  const auto ends = co_await topic_.writer->checkpoint(async::Deadline::after(worker_.loop(), kFsyncTimeout));
  next_fsync_ = worker_.loop().now() + worker_.options().get(option::kIngestCheckpointInterval);
  // The writer keeps a failure that matters, and the next step closes it.
  if (!ends.ok() && topic_.writer->failure()) co_return Status();
  // One slow fsync is no error.
  if (!std::exchange(was_slow_, ends.code() == ErrorCode::kRequestTimeOut) && was_slow_) co_return Status();
  if (!ends.ok()) co_return ends.error();
  for (size_t i = 0; i < ends->size(); ++i) topic_.partitions[i].fsynced = (*ends)[i].value;
  verified_refreshes_ = refreshes;
  co_return Status();
}

bool TopicTarget::is_fsync_due() const {
  return worker_.loop().now() >= next_fsync_ &&
         std::ranges::any_of(topic_.partitions,
                             [](const CopiedPartition& one) { return one.fsynced < one.committed; });
}

bool TopicTarget::has_fsynced_goals() const {
  return verified_refreshes_ == topic_.refreshes &&
         std::ranges::none_of(topic_.partitions,
                              [](const CopiedPartition& one) { return one.fsynced < one.fresh_goal; });
}

}  // namespace strom::ingest::topic_mirror
