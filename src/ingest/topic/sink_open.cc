// How a Sink finds its place again after a restart or a resync.
#include "base/logging.h"
#include "ingest/target.h"
#include "ingest/topic/history.h"
#include "ingest/topic/sink.h"

namespace strom::ingest::topic {

using async::Task;
using client::TablePositions;

namespace {

// Another pipeline's positions do not say which of its rows this one would write again.
Status check_own_sources(const client::SourceWriter& writer, int32_t first_source) {
  for (const client::BucketSources& bucket : writer.initial_positions().buckets) {
    for (const auto& [source, position] : bucket.positions) {
      if (source.value >= first_source && source.value < first_source + model::kSourceIdsPerPipeline)
        continue;
      return make_error(
          kTableStops,
          "{} has the rows of an earlier pipeline, which would be appended again; drop that table and its "
          "dead-letter table, or keep them and create the pipeline with another --database",
          writer.table().path);
    }
  }
  return {};
}

int64_t highest_era(const client::SourceWriter* writer) {
  int64_t era = 0;
  if (writer == nullptr) return era;
  for (const client::BucketSources& bucket : writer->initial_positions().buckets) {
    for (const auto& [source, position] : bucket.positions) era = std::max(era, model::era_of(position));
  }
  return era;
}

// Whether the dead letters were dropped, or had a loss epoch, since these positions.
bool may_have_lost_letters(const client::SourceWriter* writer, const Result<TablePositions>& earlier) {
  if (writer == nullptr) return earlier.ok();
  const TablePositions& now = writer->initial_positions();
  if (!earlier.ok()) return now.buckets.at(0).loss_epoch.value >= 0;
  return now.table != earlier->table || now.buckets.at(0).loss_epoch != earlier->buckets.at(0).loss_epoch;
}

}  // namespace

Task<Status> Sink::open(TopicReader& reader) {
  const model::Pipeline& pipeline = worker_.pipeline();
  const int64_t resync = pipeline.resync_revision(state_.table);
  const bool resyncs = resync > state_.resync;
  const std::string earlier_positions = state_.row_positions;
  const auto earlier_letters = TablePositions::parse(state_.letter_positions);
  if (resyncs) state_.row_positions = state_.letter_positions = "";
  STROM_CO_TRY(co_await open_rows());
  STROM_CO_TRY(co_await open_letters());
  if (may_have_lost_letters(letters_.get(), earlier_letters)) state_.letters_in_doubt = true;
  // This follows the writers, or a worker that still runs could put the tables ahead of it.
  TopicStatus status = STROM_CO_TRY(co_await reader.describe(state_.partitions));
  if (resyncs) {
    state_.resync = resync;
    state_.key_changes.clear();
    STROM_CO_TRY(co_await find_divergence(reader, status));
    STROM_CO_TRY(plan_resync(status, earlier_positions));
    for (PartitionStatus& partition : status.partitions) partition.diverged.reset();
  } else {
    STROM_CO_TRY(co_await rule_out_losses(reader, status));
  }
  for (size_t i = 0; i < state_.partitions.size(); ++i)
    state_.partitions[i].next = std::max(state_.partitions[i].next, stored(rows_, i).complete);
  STROM_CO_TRY(follow_topic(status, mode_, state_));
  STROM_CHECK(state_.partitions.size() == status.partitions.size(), "a partition has no position");
  bool has_letters_ahead = false;
  for (size_t i = 0; i < state_.partitions.size(); ++i) {
    const StoredRange rows = stored(rows_, i);
    const StoredRange letters = stored(letters_, i);
    if (std::max(rows.era, letters.era) > state_.partitions[i].era ||
        std::max(rows.end, letters.end) > status.partitions[i].end)
      co_return make_error(kHistoryLost, "the table is ahead of partition {} or of the pipeline's checkpoint",
                           i);
    has_letters_ahead = has_letters_ahead || letters.end > state_.partitions[i].next;
  }
  // A resync's eras are stored before they are used, so that a restart finishes it.
  STROM_CO_TRY(co_await store());
  if (!state_.rescaled_column.empty()) STROM_CO_TRY(co_await swap_rescaled());
  if (state_.erasing) STROM_CO_TRY(co_await erase_rows());
  STROM_CO_TRY(co_await enter_eras());
  if (has_letters_ahead) letters_ahead_ = STROM_CO_TRY(co_await read_letters(worker_, state_));
  co_return Status();
}

Task<Status> Sink::open_writer(Writer& writer, model::TablePath path, std::string positions) {
  client::SourceWriterOptions options{.memory = worker_.memory()};
  if (!positions.empty()) options.checkpoint = STROM_CO_TRY(TablePositions::parse(positions));
  Writer opened = STROM_CO_TRY(co_await client::SourceWriter::open(worker_.connection(), std::move(path),
                                                                   std::move(options), worker_.deadline()));
  const Status own = opened->table().has_primary_key()
                         ? Status()
                         : check_own_sources(*opened, worker_.pipeline().first_source_id);
  if (own.ok()) {
    writer = std::move(opened);
  } else {
    co_await opened->close();
  }
  co_return own;
}

Task<Status> Sink::open_rows() {
  const auto table = STROM_CO_TRY(co_await find_target(worker_, state_.table));
  if (!table)
    co_return state_.row_positions.empty() ? Status() : make_error(kHistoryLost, "the table was dropped");
  STROM_CO_TRY(check_target(*table, mode_));
  STROM_CO_TRY(co_await open_writer(rows_, table->path, state_.row_positions));
  columns_ = Columns(rows_->table().schema);
  co_return Status();
}

Task<Status> Sink::open_letters() {
  const auto table = STROM_CO_TRY(co_await find_target(worker_, state_.letter_table));
  const auto earlier = TablePositions::parse(state_.letter_positions);
  if (!table || (earlier.ok() && earlier->table != table->table_id)) state_.letter_positions.clear();
  if (!table) co_return Status();
  STROM_CO_TRY(check_letter_table(*table));
  const Status opened = co_await open_writer(letters_, table->path, state_.letter_positions);
  co_return opened.ok() ? opened : letter_error(opened.error());
}

Task<Status> Sink::enter_eras() {
  STROM_CHECK(!state_.erasing, "{} enters its eras before its table is empty", topic_);
  STROM_CO_TRY(co_await fence(rows_, 0));
  co_return co_await fence(letters_, 0);
}

Task<Status> Sink::fence(const Writer& writer, int64_t offset) {
  for (size_t i = 0; writer != nullptr && i < state_.partitions.size(); ++i) {
    if (state_.partitions[i].era > 0)
      STROM_CO_TRY(co_await writer->advance(point(i, offset), worker_.deadline()));
  }
  co_return Status();
}

// A restore or an unclean election begins a loss epoch even if nothing was lost. This clears `diverged` of
// each own partition that still has the last record that was read.
Task<Status> Sink::rule_out_losses(TopicReader& reader, TopicStatus& status) {
  if (status.own_table < 0 || state_.identity != status.identity) co_return Status();
  HistoryChecks checks;
  for (size_t i = 0; i < std::min(state_.partitions.size(), status.partitions.size()); ++i) {
    if (!status.partitions[i].diverged) continue;
    confirm_latest(state_.partitions[i]);  // All samples of an own partition are of one loss epoch.
    checks.try_emplace(static_cast<int32_t>(i), state_.partitions[i], status.partitions[i]);
  }
  STROM_CO_TRY(co_await check_history(reader, checks));
  for (const auto& [partition, check] : checks) {
    const auto i = static_cast<size_t>(partition);
    const int64_t read = std::max({state_.partitions[i].next, stored(rows_, i).end, stored(letters_, i).end});
    if (!check.changed() && check.verified_end() >= read) status.partitions[i].diverged.reset();
  }
  co_return Status();
}

// Sets `diverged` of each partition that may have changed to the first offset that cannot be verified.
Task<Status> Sink::find_divergence(TopicReader& reader, TopicStatus& status) {
  if (mode_ != Mode::kAppend || state_.identity != status.identity) co_return Status();
  HistoryChecks checks;
  for (size_t i = 0; i < std::min(state_.partitions.size(), status.partitions.size()); ++i) {
    const PartitionStatus& now = status.partitions[i];
    if (status.own_table < 0 || now.diverged || now.end < stored(rows_, i).end)
      checks.try_emplace(static_cast<int32_t>(i), state_.partitions[i], now);
  }
  STROM_CO_TRY(co_await check_history(reader, checks));
  for (const auto& [partition, check] : checks) {
    PartitionStatus& now = status.partitions[partition];
    const PartitionState& known = state_.partitions[partition];
    // Without any sign of a change, reading the topic again would repeat the rows that have expired.
    if (known.samples.empty() && !known.latest && !now.diverged &&
        now.end >= stored(rows_, static_cast<size_t>(partition)).end)
      continue;
    now.diverged = check.verified_end();
  }
  co_return Status();
}

Status Sink::plan_resync(const TopicStatus& status, const std::string& earlier_positions) {
  const auto earlier = TablePositions::parse(earlier_positions);
  const ErrorCode change = rows_ == nullptr ? ErrorCode::kTableNotExist
                           : earlier.ok()   ? rows_->initial_positions().verify(*earlier).code()
                                            : ErrorCode::kNone;
  const bool same_topic = state_.identity.empty() || (state_.identity == status.identity &&
                                                      status.partitions.size() >= state_.partitions.size());
  const bool continues = mode_ == Mode::kAppend && same_topic && change != ErrorCode::kTableNotExist;
  const bool lost_rows = continues && change != ErrorCode::kNone;
  int64_t last_era = std::max(highest_era(rows_.get()), highest_era(letters_.get()));
  for (const PartitionState& partition : state_.partitions) last_era = std::max(last_era, partition.era);
  state_.partitions.resize(status.partitions.size(), {.era = base_era(state_)});
  for (size_t i = 0; i < state_.partitions.size(); ++i) {
    PartitionState& partition = state_.partitions[i];
    const PartitionStatus& now = status.partitions[i];
    const StoredRange rows = stored(rows_, i);
    const StoredRange letters = stored(letters_, i);
    const auto lacks_positions = [](const client::BucketSources& bucket) {
      return bucket.known_from.value > 0;
    };
    if (continues &&
        (rows.era > partition.era ||
         (lost_rows && std::ranges::any_of(rows_->initial_positions().buckets, lacks_positions))))
      return make_error(kTableStops,
                        "it is not known which records the table has; drop it to read the topic again");
    if (lost_rows) partition.next = partition.first;
    partition = continues ? continue_partition(partition, now, rows, letters)
                          : PartitionState{now.start, last_era + 1, now.start, now.mark};
    if (partition.era > model::kMaxSourceEra)
      return make_error(kTableStops, "the table had too many resyncs; recreate the pipeline");
    log_info("ingest", "resyncing partition topic={} partition={} offset={}", topic_, i, partition.next);
  }
  // A table that the user made for a new topic is not emptied by a resync from before.
  state_.erasing =
      mode_ != Mode::kAppend && rows_ != nullptr && (!state_.identity.empty() || stored(rows_, 0).end > 0);
  state_.identity = status.identity;
  state_.schemas.clear();
  if (state_.keyless_records) state_.keyless_records = 0;
  return {};
}

Task<Status> Sink::erase_rows() {
  STROM_CO_TRY(co_await fence(rows_, -1));
  Eraser eraser;
  Result<bool> empty = false;
  while (empty.ok() && !*empty && !worker_.stopping())
    empty = co_await eraser.erase_some(worker_, *rows_, point(0, -1));
  co_await eraser.close();
  if (!STROM_CO_TRY(empty)) co_return make_error(ErrorCode::kNetwork, "the worker is stopping");
  state_.erasing = false;
  co_return co_await store();
}

Status check_target(const model::TableInfo& table, Mode mode) {
  if (table.has_primary_key() == (mode != Mode::kAppend) && !table.is_partitioned()) return {};
  return make_error(kTableStops,
                    "{} already exists, but this --mode needs a {} table without partitions; drop it or use "
                    "another database",
                    table.path, mode == Mode::kAppend ? "log" : "primary-key");
}

}  // namespace strom::ingest::topic
