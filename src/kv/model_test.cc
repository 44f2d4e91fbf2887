// INV-6: whatever is put, and whatever crashes, the state is the replay of the changelog up to the offset
// that it says, and what a simple model makes of the same writes; for each merge engine. Random writes from a
// seed, several in flight, with kills, power losses, lost states, snapshots, retention, schema changes,
// writers of older schemas and row TTL in between.
// STROM_TEST_SCALE=full runs a hundred times as many; STROM_SIM_SEED runs one seed alone.
#include <cstdlib>
#include <numeric>
#include <set>

#include <gtest/gtest.h>

#include "async/join.h"
#include "base/logging.h"
#include "kv/model_testing.h"

namespace strom::kv {
namespace {

using async::Started;
using format::ChangeType;
using format::RowValue;
using format::Value;
using model::Offset;
using testing::LoggedChange;
using testing::Model;
using testing::ModelEngine;
using testing::ModelWrite;
using testing::TabletSite;

constexpr int64_t kWritesPerSeed = 5'000;
constexpr int32_t kLastId = 40;
// Ages are near a multiple of it, so never near the TTL, although writes take simulated time.
constexpr int64_t kTimeStepMs = testing::kModelTtlMs / 12 * 5;

std::string text_of(const Model::Rows& rows) {
  std::string text;
  for (const auto& [id, row] : rows) text += testing::text_of(row) + "; ";
  return text;
}

// The rows that the changelog makes, each change checked against the row that it changes.
struct Replay {
  testing::TimedRows rows;
  Offset next{0};

  // `row`: the change's, as a row of the model.
  void apply(const LoggedChange& change, const RowValue& row, bool results_only) {
    const int32_t id = row.fields[0].get<int32_t>();
    const RowValue* old = rows.find(id, change.commit_time.value);
    const bool is_before = change.type == ChangeType::kUpdateBefore || change.type == ChangeType::kDelete;
    if (is_before || (change.type == ChangeType::kUpdateAfter && !results_only))
      ASSERT_NE(old, nullptr) << "at offset " << change.offset.value;
    if (change.type == ChangeType::kInsert) ASSERT_EQ(old, nullptr) << "at offset " << change.offset.value;
    if (is_before) ASSERT_EQ(testing::text_of(*old), testing::text_of(row));
    if (change.type == ChangeType::kDelete) {
      rows.rows.erase(id);
    } else {
      rows.rows[id] = {row, change.commit_time.value};
    }
  }
};

class ModelRun {
 public:
  ModelRun(const ModelEngine& engine, uint64_t seed)
      : engine_(engine), site_(engine.table, seed, segments()), model_(engine), schemas_(site_) {
    replay_.rows.options = snapshot_.rows.options = site_.table->info()->options;
  }

  void run() {
    while (written_ < kWritesPerSeed && !::testing::Test::HasFatalFailure()) {
      put_some();
      if (chance(0.5)) settle();
      if (chance(0.01)) crash(async::Crash::kProcess);
      if (chance(0.01)) crash(async::Crash::kPowerLoss);
      if (chance(0.005)) restart();
      if (chance(0.005)) lose_state();
      if (chance(0.02)) take_snapshot();
      if (chance(0.05)) check();
      if (written_ > kWritesPerSeed / 5 && chance(0.08)) alter();
      if (has_ttl() && chance(0.04)) site_.site.world.run_for(std::chrono::milliseconds(kTimeStepMs));
      if (chance(0.05)) check_snapshot();
    }
    if (!::testing::Test::HasFatalFailure()) check_sweep_finishes();
  }

 private:
  static log::LogConfig segments() {
    log::LogConfig config;
    config.segment_bytes = 20'000;
    return config;
  }
  int32_t random(int32_t low, int32_t high) {
    return static_cast<int32_t>(site_.site.world.random(0, static_cast<uint64_t>(high - low))) + low;
  }
  bool chance(double probability) { return site_.site.world.chance(probability); }
  bool has_ttl() const { return site_.table->info()->options.kv_ttl.has_value(); }
  model::SchemaId newest_schema() const { return site_.table->schemas().latest_id(); }

  // --- writes

  struct Put {
    std::vector<ModelWrite> writes;
    PutRequest request;
    bool has_writer = false;
    bool again = false;  // the batch before it, once more
  };
  Value maybe(Value value) { return chance(0.2) ? Value() : value; }
  RowValue random_row();
  std::vector<int32_t> random_targets(model::SchemaId schema, bool overwrite);
  Put random_put();
  void put_some();

  // --- what happens in between

  void settle();
  void alter();
  void crash(async::Crash kind);
  void restart();
  void lose_state();
  void after_start(Offset applied_before);
  void take_snapshot();
  void check();
  void check_lookups(const Model::Rows& expected);
  // If its mark says that it is widened, clients can read every row.
  void check_snapshot();
  void check_sweep_finishes();
  // The state has the puts below the watermark, and none above it but those that it had before.
  void check_watermark(Offset watermark, Offset applied_before);

  const ModelEngine& engine_;
  TabletSite site_;
  Model model_;
  testing::ModelSchemas schemas_;
  Replay replay_;
  Replay snapshot_;        // of the newest one; before it, the changelog may be gone
  std::set<Offset> ends_;  // of the puts, that is of the batches in the log
  Offset synced_{0};       // so much of the log outlives a power loss
  int snapshots_ = 0;
  int64_t writers_ = 0;
  int64_t written_ = 0;
};

RowValue ModelRun::random_row() {
  const int64_t version = has_ttl() ? site_.now_ms() - random(-1, 3) * kTimeStepMs : random(0, 9);
  return {{Value(random(0, kLastId)), maybe(Value(version)), maybe(Value(random(-99, 99))),
           maybe(Value(random(-99, 99))), maybe(Value(fmt::format("n{}", random(0, 9)))),
           maybe(Value(fmt::format("{}", random(0, 9))))}};
}

std::vector<int32_t> ModelRun::random_targets(model::SchemaId schema, bool overwrite) {
  if ((!engine_.partial_updates && !overwrite) || chance(0.6)) return {};
  std::vector<int32_t> targets;
  for (int32_t position = 0; const std::optional<size_t> column : schemas_.columns_of(schema)) {
    if (column == 0U || chance(0.5)) targets.push_back(position);
    ++position;
  }
  return targets;
}

ModelRun::Put ModelRun::random_put() {
  const bool overwrite = chance(0.05);
  const model::SchemaId schema =
      chance(0.7) ? newest_schema() : model::SchemaId(random(1, newest_schema().value));
  Put put{.writes = {},
          .request = {.target_columns = random_targets(schema, overwrite), .overwrite = overwrite}};
  ModelWrite write{.row = {}, .overwrite = overwrite};
  const auto columns = schemas_.columns_of(schema);
  for (const int32_t position : put.request.target_columns) {
    if (const auto column = columns[static_cast<size_t>(position)])
      write.targets.push_back(static_cast<int32_t>(*column));
  }
  std::vector<testing::PutRow> rows;
  for (int32_t i = random(1, 5); i > 0; --i) {
    rows.push_back({schemas_.from_model(schema, random_row()), chance(0.2)});
    write.row = {schemas_.to_model(schema, rows.back().row), rows.back().removed};
    put.writes.push_back(write);
  }
  put.has_writer = chance(0.1);
  TabletSite::BatchOptions options{.schema = schema};
  if (put.has_writer) options = {model::WriterId(++writers_), model::BatchSequence(0), schema};
  put.request.records = site_.batch(rows, options);
  return put;
}

// Several at once; what has a writer is sent twice.
void ModelRun::put_some() {
  site_.misses_cache = chance(0.3);
  std::vector<Put> puts;
  for (int32_t i = random(1, 4); i > 0; --i) {
    puts.push_back(random_put());
    if (!puts.back().has_writer) continue;
    puts.push_back(Put(puts.back()));
    puts.back().again = true;
  }
  std::vector<Started<Result<PutResult>>> started;
  site_.site.loop().post([&] {
    for (const Put& put : puts)
      started.push_back(async::start(site_.site.loop(), site_.tablet->put(put.request)));
  });
  site_.site.world.run_until([&] { return started.size() == puts.size(); }, std::chrono::seconds(1));
  std::optional<Offset> last_end;
  for (size_t i = 0; i < puts.size(); ++i) {
    const auto result = site_.run(started[i].join());
    const std::optional<Offset> end_before = std::exchange(last_end, std::nullopt);
    // A full state refuses a put as a whole.
    if (result.code() == ErrorCode::kStorageBackpressure) continue;
    ASSERT_TRUE(result.ok()) << result.error().message;
    last_end = result->end;
    ends_.insert(result->end);
    if (puts[i].again && end_before) {
      ASSERT_EQ(result->end, *end_before) << "of a batch that was sent twice";
      continue;
    }
    for (const ModelWrite& write : puts[i].writes) model_.apply(write, result->end, site_.now_ms());
    written_ += static_cast<int64_t>(puts[i].writes.size());
  }
}

// The watermark moves, to the end or not as far; the state can't always follow.
void ModelRun::settle() {
  site_.is_full = chance(0.1);
  const Offset before = site_.tablet->mark().applied;
  const Offset watermark = site_.log->end_offset() - (chance(0.5) ? 0 : random(0, 20));
  site_.tablet->apply_until(watermark);
  if (!std::exchange(site_.is_full, false)) check_watermark(watermark, before);
}

void ModelRun::check_watermark(Offset watermark, Offset applied_before) {
  const auto above = ends_.upper_bound(watermark);
  const Offset below = above == ends_.begin() ? Offset(0) : *std::prev(above);
  const Offset applied = site_.tablet->mark().applied;
  ASSERT_GE(applied, below) << "with the watermark " << watermark.value;
  ASSERT_LE(applied, std::max(below, applied_before)) << "with the watermark " << watermark.value;
}

void ModelRun::alter() {
  const std::optional<size_t> dropped = schemas_.alter();
  if (!dropped) return;
  model_.drop_column(*dropped);
  replay_.rows.clear_column(*dropped);
  snapshot_.rows.clear_column(*dropped);
}

void ModelRun::crash(async::Crash kind) {
  const Offset applied = site_.tablet->mark().applied;
  const Offset end = site_.log->end_offset();
  site_.unsettled = random(0, 20);
  site_.crash(kind);
  ASSERT_GE(site_.log->end_offset(), kind == async::Crash::kProcess ? end : synced_);
  after_start(applied);
}

void ModelRun::restart() {
  const Offset applied = site_.tablet->mark().applied;
  site_.unsettled = random(0, 20);
  site_.restart();
  synced_ = site_.log->end_offset();
  after_start(applied);
}

void ModelRun::lose_state() {
  site_.unsettled = 0;
  site_.lose_state();
  const Status opened = site_.open();
  ASSERT_TRUE(opened.ok()) << opened.error().message;
  after_start(Offset(0));
}

void ModelRun::after_start(Offset applied_before) {
  const Offset end = site_.log->end_offset();
  model_.roll_back(end);
  ends_.erase(ends_.upper_bound(end), ends_.end());
  check_watermark(site_.first_watermark(), std::min(applied_before, end));
  if (replay_.next > site_.tablet->mark().applied) replay_ = snapshot_;
  // A state that was rebuilt from the changelog may not have come as far as the snapshot.
  if (replay_.next > site_.tablet->mark().applied) site_.tablet->apply_until(end);
  check();
}

void ModelRun::take_snapshot() {
  check();
  if (::testing::Test::HasFatalFailure()) return;
  // What the snapshot has must be in the log after a power loss.
  ASSERT_TRUE(site_.run(site_.log->flush()).ok());
  synced_ = site_.log->end_offset();
  const std::string directory = fmt::format("/data/copy-{}", ++snapshots_);
  site_.snapshots->mark = site_.run(site_.tablet->checkpoint(directory)).value();
  site_.snapshots->directory = directory;
  snapshot_ = replay_;
  ASSERT_EQ(site_.snapshots->mark->applied, replay_.next);
  const auto all = [](const log::SegmentInfo&) { return true; };
  if (chance(0.5)) ASSERT_TRUE(site_.run(site_.log->delete_segments_before(replay_.next, all)).ok());
}

void ModelRun::check() {
  const bool results_only = site_.table->logs_results_only();
  const StateMark mark = site_.tablet->mark();
  for (const LoggedChange& change : testing::read_log(site_, replay_.next)) {
    if (change.offset < mark.applied)
      replay_.apply(change, schemas_.to_model(change.schema, change.row), results_only);
  }
  replay_.next = mark.applied;
  Model::Rows state;
  for (const auto& [key, stored] : site_.rows()) {
    const RowValue row = schemas_.to_model(newest_schema(), stored);
    state[row.fields[0].get<int32_t>()] = row;
  }
  const int64_t now = site_.now_ms();
  ASSERT_EQ(text_of(state), text_of(replay_.rows.unexpired(now))) << "at offset " << mark.applied.value;
  if (!results_only || has_ttl())
    ASSERT_EQ(site_.run(site_.tablet->count_rows()).value(), static_cast<int64_t>(state.size()));
  if (mark.applied == site_.log->end_offset())
    ASSERT_EQ(text_of(state), text_of(model_.rows(now))) << "at the end, offset " << mark.applied.value;
  check_lookups(state);
}

// An INT key is also the prefix of itself alone.
void ModelRun::check_lookups(const Model::Rows& expected) {
  std::vector<Slice> keys;
  for (int32_t id = 0; id <= kLastId; ++id) {
    RowValue row{std::vector<Value>(testing::kModelColumns)};
    row.fields[0] = id;
    keys.push_back(site_.key(schemas_.from_model(newest_schema(), row)));
  }
  const StoredValues values = site_.run(site_.tablet->lookup(keys)).value();
  const auto lists = site_.prefix_lookup(keys);
  Model::Rows found;
  for (size_t id = 0; id < keys.size(); ++id) {
    ASSERT_EQ(lists[id].size(), values[id] ? 1U : 0U) << "of key " << id;
    if (!values[id]) continue;
    ASSERT_EQ(site_.values(lists[id][0].view()), site_.values(values[id]->view()));
    found[static_cast<int32_t>(id)] = schemas_.to_model(newest_schema(), site_.values(values[id]->view()));
  }
  ASSERT_EQ(text_of(found), text_of(expected));
}

void ModelRun::check_snapshot() {
  const TabletSite::Snapshot snapshot = site_.snapshot();
  const Schemas& schemas = site_.table->schemas();
  if (snapshot.mark.widened_to < schemas.widened_to()) return;
  for (const Buffer& value : snapshot.values) {
    const StoredRow row =
        format::KvValue::parse(ByteView(value).subspan(has_ttl() ? kValueTagSize : 0)).value();
    ASSERT_FALSE(schemas.find(row.schema)->is_narrow) << "schema " << row.schema.value;
  }
}

void ModelRun::check_sweep_finishes() {
  site_.tablet->apply_until(site_.log->end_offset());
  site_.site.world.run_for(std::chrono::milliseconds(kTimeStepMs));
  ASSERT_FALSE(site_.tablet->is_widening());
  check_snapshot();
  check();
}

class ModelTest : public ::testing::TestWithParam<ModelEngine> {
 protected:
  ModelTest() { set_log_level(LogLevel::kError); }
  ~ModelTest() override { set_log_level(LogLevel::kInfo); }
  static std::vector<uint64_t> seeds() {
    if (const char* seed = std::getenv("STROM_SIM_SEED")) return {std::strtoull(seed, nullptr, 10)};
    const char* scale = std::getenv("STROM_TEST_SCALE");
    std::vector<uint64_t> all(scale != nullptr && std::string_view(scale) == "full" ? 200 : 2);
    std::iota(all.begin(), all.end(), 1);
    return all;
  }
};

TEST_P(ModelTest, StateIsTheReplayOfTheChangelog) {
  for (const uint64_t seed : seeds()) {
    ModelRun(GetParam(), seed).run();
    ASSERT_FALSE(HasFailure()) << "run it again: STROM_SIM_SEED=" << seed
                               << " strom_kv_test --gtest_filter=*/" << GetParam().name;
  }
}

INSTANTIATE_TEST_SUITE_P(Engines, ModelTest, ::testing::ValuesIn(testing::model_engines()),
                         [](const auto& info) { return info.param.name; });

}  // namespace
}  // namespace strom::kv
