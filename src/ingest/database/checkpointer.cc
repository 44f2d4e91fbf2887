// The driver's checkpoints. The targets fsync, then the coordinator stores the state, and only then may the
// source release its log.
#include <set>

#include "ingest/database/driver.h"

namespace strom::ingest::database {

namespace {

constexpr size_t kTablesSyncedAtOnce = 32;
// The version and the time are added later.
constexpr size_t kMaxPlainCheckpointBytes = model::kMaxPipelineCheckpointBytes - 64;

}  // namespace

async::Task<Status> Driver::checkpoint() {
  STROM_CO_TRY(co_await join_checkpoint());
  co_return co_await write_checkpoint();
}

async::Task<Status> Driver::checkpoint_in_background() {
  if (background_checkpoint_) {
    if (!background_checkpoint_->done()) co_return Status();
    STROM_CO_TRY(co_await join_checkpoint());
    STROM_CO_TRY(co_await confirm());
  }
  if (worker_.loop().now() >= next_checkpoint_)
    background_checkpoint_ = async::start(worker_.loop(), write_checkpoint());
  co_return Status();
}

async::Task<Status> Driver::join_checkpoint() {
  if (!background_checkpoint_) co_return Status();
  Status stored = co_await background_checkpoint_->join();
  background_checkpoint_.reset();
  co_return stored;
}

// Takes its snapshot before its first wait, while no call of the source runs.
async::Task<Status> Driver::write_checkpoint() {
  next_checkpoint_ = worker_.loop().now() + worker_.options().get(option::kIngestCheckpointInterval);
  const LogPosition reached = reached_;
  std::set<LogPosition> positions;
  std::vector<std::pair<Table*, TableState>> snapshot;
  for (Table& table : tables_) {
    STROM_CHECK(!table.following || table.state.phase == Phase::kCopied, "a copy keeps its start position");
    if (table.following) table.state.position = std::max(table.state.position, reached);
    // They identify the target while the table is away from the stream.
    if (table.state.rejoins && table.saved.buckets) table.state.buckets = table.saved.buckets;
    if (table.listed) snapshot.emplace_back(&table, table.state);
    if (table.state.needs_log()) positions.insert(table.state.position);
  }
  State state{.source = renewed_source_, .tables = {}, .renewing = !renewed_source_.empty()};
  state.excluded = excluded_.record();
  if (has_history_ && !state.renewing) {
    source_.keep_positions({positions.begin(), positions.end()});
    state.source = source_.state();
  }
  const auto durable = co_await async::for_each(worker_.loop(), snapshot, kTablesSyncedAtOnce,
                                                [this](std::pair<Table*, TableState> entry) {
                                                  return make_durable(*entry.first, std::move(entry.second));
                                                });
  for (size_t i = 0; i < snapshot.size(); ++i) snapshot[i].second = STROM_CO_TRY(durable[i]);
  while (true) {
    model::PipelineCheckpoint next;
    state.tables.clear();
    for (const auto& [table, taken] : snapshot) {
      if (!table->listed) continue;
      next.tables.push_back({taken.name.to_string(), taken.target});
      state.tables.push_back(taken);
    }
    next.state = state.to_json();
    if (next.to_json().size() > kMaxPlainCheckpointBytes) next.state = state.to_compressed_json();
    if (next.state == worker_.checkpoint().state) break;
    const Worker::ForeignTables foreign = STROM_CO_TRY(co_await worker_.store(std::move(next)));
    if (foreign.empty()) break;
    for (const auto& [table, taken] : snapshot) {
      const auto owner = foreign.find(taken.target);
      if (owner == foreign.end()) continue;
      table->listed = false;
      stop_until_resume(*table, fmt::format("table {} belongs to pipeline {}; exclude it from one of them",
                                            taken.target, owner->second));
    }
  }
  for (auto& [table, taken] : snapshot) table->saved = std::move(taken);
  // A backlog can take long to replay, so progress also ends an error.
  if (saved_reached_ > 0 && reached > saved_reached_ && background_checkpoint_) worker_.recovered();
  saved_reached_ = reached;
  co_return Status();
}

// Returns what the checkpoint may say about the table.
async::Task<Result<TableState>> Driver::make_durable(Table& table, TableState state) {
  // A table that has just left the stream may never write again, so its last changes must be durable too.
  const bool has_left = state.rejoins && table.saved.needs_log() && !table.stopped();
  if ((!state.needs_log() && !has_left) || !table.mirror.is_open()) co_return state;
  Result<client::TablePositions> buckets = co_await table.mirror.writer().checkpoint(worker_.deadline());
  if (buckets.ok()) {
    state.buckets = *std::move(buckets);
    co_return state;
  }
  STROM_CO_TRY(absorb(table, buckets.error()));
  // The rows since the last checkpoint may not have arrived.
  state.broken = table.state.broken;
  state.other_reader = table.state.other_reader;
  co_return state.needs_log() ? table.saved : state;
}

async::Task<Status> Driver::confirm() {
  STROM_CHECK(!background_checkpoint_, "the source releases its log only between checkpoints");
  if (!streaming_) co_return Status();
  LogPosition position = saved_reached_;
  for (const Table& table : tables_) {
    if (table.saved.needs_log()) position = std::min(position, table.saved.position);
    if (table.state.needs_log()) position = std::min(position, table.state.position);
  }
  co_return co_await ask(&Source::confirm, position);
}

}  // namespace strom::ingest::database
