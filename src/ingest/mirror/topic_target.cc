// The part of TopicCopy that creates, opens and alters the target, and settles it for a promotion.
#include <algorithm>

#include "base/display_text.h"
#include "base/logging.h"
#include "client/admin.h"
#include "client/log_scanner.h"
#include "ingest/mirror/targets.h"
#include "ingest/mirror/topic_admission.h"
#include "ingest/mirror/topic_copy.h"
#include "ingest/target.h"
#include "ingest/topic/history.h"

namespace strom::ingest::mirror {

using async::Task;

namespace {

// A topic whose leaders are down must not keep others from being opened.
constexpr std::chrono::seconds kTargetOpenTimeout{15};
constexpr Millis kSettlingPoll{20};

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

bool TopicCopy::must_close() const {
  return writer_ != nullptr && (promoted() || stalled_ || stopped() || writer_->failure());
}

bool TopicCopy::lacks_partitions() const { return state_.partitions.size() < partitions_.size(); }

bool TopicCopy::needs_work() const {
  if (busy_ || must_close()) return !busy_;
  if (promoted() || worker_.loop().now() < next_work_ || !context_.supervisor.has_stored(needs_checkpoint_))
    return false;
  if (gate_.wants_settling()) return true;
  if (!gate_.may_write()) return false;
  const auto is_new = [](const Partition& partition) { return partition.round == 0; };
  if (writer_ != nullptr)
    return settings_changed_ || (lacks_partitions() && std::ranges::none_of(partitions_, is_new));
  // Of the causes that stop a topic, only those in the target are found by trying.
  if (!source_stop_.empty() || !record_stop_.empty() || (!state_.lost.empty() && !resyncs())) return false;
  const bool continues = state_.table_id >= 0 && !resyncs();
  return settings_ && !missing_since_ && (continues || (source_error_.empty() && surveyed_ms_ > 0));
}

Task<void> TopicCopy::work() {
  busy_ = true;
  const Status done = co_await step();
  busy_ = false;
  if (done.ok() || worker_.stopping()) co_return;
  // A writer that is fenced, or has lost its table, leaves the diagnosis to the next open().
  const bool stops = stops_table(done.code()) && done.code() != client::kSourceFenced &&
                     done.code() != ErrorCode::kTableNotExist;
  std::string reason = excerpt(done.error().message, 1000);
  if (done.code() == client::kSourceTargetLost) reason += "; " + resync_remedy();
  std::string& shown = stops ? target_stop_ : target_error_;
  if (shown != reason) {
    log_warn("ingest", "mirrored topic {} pipeline={} topic={} reason={}",
             stops ? "stopped" : "failed, retrying", worker_.pipeline().name, name_, reason);
  }
  next_work_ = worker_.loop().now() + (stops ? Millis(3000) : shown.empty() ? Millis(100) : Millis(1000));
  (stops ? target_error_ : target_stop_).clear();
  shown = std::move(reason);
  if (gate_.wants_settling()) gate_.take_failure(shown);
}

Task<void> TopicCopy::close() {
  stop_fetching();
  for (size_t i = 0; i < partitions_.size(); ++i) partitions_[i].committed = mirrored(i);
  open_ = stalled_ = false;
  if (const auto writer = std::move(writer_)) co_await writer->close();
}

Task<Status> TopicCopy::step() {
  if (must_close()) {
    std::optional<Error> failure = writer_->failure();
    if (stalled_)
      failure = Error{ErrorCode::kRequestTimeOut, "the target's leaders have accepted nothing for 3 s"};
    cautious_ = cautious_ || stalled_;
    co_await close();
    if (promoted() || stopped() || !failure || failure->code == client::kSourceMustReplay) co_return Status();
    co_return *failure;
  }
  Status done;
  if (gate_.wants_settling()) {
    settling_ = true;
    done = co_await settle();
    settling_ = false;
    if (done.ok() && gate_.wants_settling()) inform_gate();
  } else if (writer_ == nullptr) {
    done = co_await open();
    if (!done.ok()) co_await close();
  } else {
    done = co_await apply_settings();
    if (done.ok()) done = co_await add_partitions();
    if (!done.ok() && lacks_partitions()) co_await close();
  }
  if (done.ok()) target_error_.clear();
  co_return done;
}

Task<Status> TopicCopy::open() {
  settings_changed_ = true;
  if (resyncs()) STROM_CO_TRY(co_await drop_for_resync());
  if (state_.table_id < 0) {
    const model::TableInfo made = STROM_CO_TRY(co_await make_target());
    state_.table_id = made.table_id.value;
    // The next call goes on. Meanwhile, other topics are created, and share that checkpoint.
    needs_checkpoint_ = context_.supervisor.store_soon();
    co_return Status();
  }
  STROM_CO_TRY(co_await apply_settings());
  const client::TopicWriterOptions options{
      .mirror = own_mark(worker_).writer(), .ages_by_arrival = is_strom_, .memory = context_.memory};
  writer_ = STROM_CO_TRY(co_await client::TopicWriter::open(
      worker_.connection(), path_, options, async::Deadline::after(worker_.loop(), kTargetOpenTimeout)));
  if (writer_->table().table_id.value != state_.table_id)
    co_return make_error(ErrorCode::kNetwork, "table {} was replaced meanwhile", path_);
  STROM_CO_TRY(co_await add_partitions());
  // While the first copy has written nothing, it has missed no tombstone.
  if (std::ranges::any_of(state_.partitions,
                          [](const MirroredPartition& one) { return one.last.has_value(); })) {
    note_absence();
  } else {
    state_.complete_ms = complete_ms_ = worker_.wall_ms();
    overdue_ = false;
  }
  for (Partition& partition : partitions_) {
    partition.in_doubt = true;
    partition.committed_at = worker_.loop().now();
  }
  open_ = true;
  target_stop_.clear();
  co_return Status();
}

// Offsets cannot be written again, so a resync needs a new target.
Task<Status> TopicCopy::drop_for_resync() {
  const auto target = STROM_CO_TRY(co_await find_mirror_target(worker_, path_));
  if (target && model::mirror_of(target->properties) == own_mark(worker_)) {
    STROM_CO_TRY(co_await drop_mirror_target(worker_, path_, target->table_id));
    log_info("ingest", "dropped a mirrored topic for its resync pipeline={} topic={} table_id={}",
             worker_.pipeline().name, name_, target->table_id);
  } else if (target && target->table_id.value == state_.table_id) {
    co_return make_error(client::kSourceFenced, "the topic is being promoted");
  }
  state_ = {.resync = worker_.pipeline().resync_revision(table_), .compacted = settings_->source_compacts};
  holds_.clear();
  // The server that responds may still know the old table.
  for (const async::Deadline deadline = worker_.deadline(); target && !deadline.passed(worker_.loop());) {
    const auto left = STROM_CO_TRY(co_await find_mirror_target(worker_, path_));
    if (!left || left->table_id != target->table_id || !model::mirror_of(left->properties) ||
        worker_.stopping())
      break;
    co_await worker_.pause(kSettlingPoll);
  }
  co_return Status();
}

Task<Result<model::TableInfo>> TopicCopy::make_target() {
  const std::string topic_id = topic_id_;
  const std::string cluster_id = cluster_id_;
  model::TableDescriptor descriptor = settings_->descriptor;
  std::vector<model::Offset> starts;
  starts.reserve(partitions_.size());
  for (const Partition& partition : partitions_) starts.emplace_back(partition.start);
  descriptor.distribution = model::Distribution{static_cast<int32_t>(starts.size())};
  client::set_start_offsets(descriptor.properties, starts);
  const CandidateTopic source{name_, starts.size(), source_is_mirror_};
  const Admission admission = STROM_CO_TRY(co_await admit_topic(worker_, source));
  if (admission.finding) co_return refused_admission(*admission.finding);
  model::TableInfo target =
      STROM_CO_TRY(co_await create_mirror_target(worker_, path_, std::move(descriptor)));
  if (admission.action != model::mirror_action::kCreate) {
    STROM_CO_TRY(co_await adopt_target(target));
  } else if (model::mirror_of(target.properties) != own_mark(worker_)) {
    co_return make_error(ErrorCode::kNetwork, "a client has created the topic meanwhile");
  }
  state_.topic_id = topic_id;
  state_.cluster_id = cluster_id;
  co_return target;
}

// The target is a client's empty topic, or one that an earlier worker made just before it ended.
Task<Status> TopicCopy::adopt_target(model::TableInfo target) {
  STROM_CO_TRY(co_await claim_mirror_target(worker_, path_, target.table_id));
  client::Admin admin(worker_.connection());
  const auto ends = STROM_CO_TRY(
      co_await admin.offsets({path_, std::nullopt}, client::Position::latest(), worker_.deadline()));
  bool fits = ends.size() <= partitions_.size();
  for (int32_t i = 0; i < std::ssize(ends); ++i) {
    fits = fits && ends[i].value <= partitions_[i].start;
    if (ends[i] <= target.options.topic.start_offset(model::BucketId(i))) continue;
    STROM_CO_TRY(co_await release_mirror_target(worker_, path_, target.table_id));
    co_return make_error(ErrorCode::kNetwork, "a client has written to the topic meanwhile");
  }
  if (fits) co_return Status();
  STROM_CO_TRY(co_await drop_mirror_target(worker_, path_, target.table_id));
  co_return make_error(ErrorCode::kNetwork, "the source's topic was recreated before its copy began");
}

Task<Result<model::TableInfo>> TopicCopy::find_own_target() {
  auto target = STROM_CO_TRY(co_await find_mirror_target(worker_, path_));
  if (!target || target->table_id.value != state_.table_id) {
    co_return make_error(ErrorCode::kInvalidTable,
                         "the copy was dropped; {} makes a new one, and `strom table undrop {}` continues it "
                         "unless it was purged or deleted by a Kafka client",
                         resync_command(worker_.pipeline(), name_), path_);
  }
  if (model::mirror_of(target->properties) != own_mark(worker_))
    co_return make_error(client::kSourceFenced, "the topic is being promoted");
  co_return *std::move(target);
}

Task<Status> TopicCopy::apply_settings() {
  while (settings_changed_) {
    const size_t applied = source_settings_hash_;
    const model::TableInfo target = STROM_CO_TRY(co_await find_own_target());
    std::vector<client::PropertyChange> changes = settings_changes(target, settings_->descriptor);
    if (!changes.empty()) {
      client::Admin admin = worker_.admin();
      const size_t count = changes.size();
      STROM_CO_TRY(co_await admin.alter_table(path_, std::move(changes), worker_.deadline()));
      log_info("ingest", "altered a mirrored topic pipeline={} topic={} settings={}", worker_.pipeline().name,
               name_, count);
    }
    settings_changed_ = applied != source_settings_hash_;
  }
  co_return Status();
}

// It also finds the positions of the partitions that the writer has not continued yet.
Task<Status> TopicCopy::add_partitions() {
  const int32_t existing = writer_->bucket_count();
  std::vector<model::Offset> starts;
  for (int32_t i = 0; i < std::ssize(partitions_) && (i < existing || partitions_[i].round > 0); ++i) {
    // Once the first copy has ended, a later start of an existing partition means that records were lost.
    starts.emplace_back(i >= existing || (!state_.copied && !open_) ? partitions_[i].start : 0);
  }
  starts.resize(std::max<size_t>(starts.size(), existing), model::Offset(0));
  STROM_CO_TRY(co_await writer_->add_buckets(starts, worker_.deadline()));
  for (int32_t i = existing; state_.copied && i < std::ssize(starts); ++i) {
    if (starts[i].value > 0) state_.gaps.push_back({model::shard_name(i), 0, starts[i].value});
  }
  co_return co_await find_positions();
}

Task<Status> TopicCopy::find_positions() {
  const auto count = static_cast<size_t>(writer_->bucket_count());
  partitions_.resize(std::max(partitions_.size(), count));
  state_.partitions.resize(std::min(state_.partitions.size(), count));
  std::vector<model::Offset> starts;
  for (size_t i = open_ ? state_.partitions.size() : 0; i < count; ++i) {
    const model::BucketId bucket(static_cast<int32_t>(i));
    const int64_t end = writer_->end(bucket).value;
    MirroredPartition position = i < state_.partitions.size() ? state_.partitions[i] : MirroredPartition();
    const int64_t first = writer_->table().options.topic.start_offset(bucket).value;
    if (position.next != end && end > first) {
      if (starts.empty()) {
        client::Admin admin(worker_.connection());
        starts = STROM_CO_TRY(
            co_await admin.offsets({path_, std::nullopt}, client::Position::earliest(), worker_.deadline()));
        starts.resize(count, model::Offset(0));
      }
      const int64_t from = std::max({starts[i].value, first, position.next < end ? position.next : 0});
      const auto last =
          STROM_CO_TRY(co_await read_last_sample(worker_, writer_->table(), bucket.value, from, end));
      if (last || from != position.next) position.last = last;
    }
    if (end <= first) position.last.reset();
    position.next = partitions_[i].committed = end;
    state_.partitions.resize(std::max(state_.partitions.size(), i + 1));
    state_.partitions[i] = position;
  }
  co_return Status();
}

std::string TopicCopy::copier_obstacle() const {
  if (!context_.schemas.synced(schemas_ticket_)) {
    const std::string error = context_.schemas.error();
    return error.empty() ? "the schemas have not been copied yet" : error;
  }
  return context_.groups.obstacle(groups_request_, name_).value_or(GroupObstacle()).reason;
}

Task<Status> TopicCopy::settle() {
  constexpr std::chrono::seconds kSettlingPatience{20};
  if (!open_) co_return make_error(ErrorCode::kNetwork, "the target is not open for writing");
  STROM_CO_TRY(co_await writer_->flush(worker_.deadline()));
  refresh();
  doubts_all_ = true;
  tell_groups();
  groups_request_ = context_.groups.request();
  schemas_ticket_ = context_.schemas.request_sync({name_});
  const async::Instant deadline = worker_.loop().now() + kSettlingPatience;
  while (!is_current() || !copier_obstacle().empty()) {
    if (!gate_.wants_settling() || context_.supervisor.stopping()) co_return Status();
    for (size_t i = 0; i < partitions_.size(); ++i) {
      if (lacks_partitions() || partitions_[i].end > mirrored(i)) co_return Status();
    }
    const auto groups = context_.groups.obstacle(groups_request_, name_);
    if (must_close() || (groups && groups->needs_user) || worker_.loop().now() >= deadline) {
      copiers_block_ = !copier_obstacle().empty();
      gate_.take_failure(stopped()        ? stop_reason()
                         : copiers_block_ ? copier_obstacle()
                                          : "the source's last records could not be verified yet");
      co_return Status();
    }
    STROM_CO_TRY(co_await apply_settings());
    co_await worker_.pause(kSettlingPoll);
  }
  STROM_CO_TRY(co_await writer_->checkpoint(worker_.deadline()));
  STROM_CO_TRY(co_await context_.supervisor.store());
  gate_.settled(gate_time(worker_));
  co_return Status();
}

}  // namespace strom::ingest::mirror
