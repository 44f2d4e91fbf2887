// IDX-1: a lookup by a secondary index returns what a scan does. The model test makes random writes with each
// merge engine, with deletes, row TTL, schema changes, builds, sweeps, kills, power losses and damaged
// indexes in between. STROM_TEST_SCALE=full runs 15 times as many seeds; STROM_SIM_SEED runs one
// alone.
#include <cstdlib>
#include <numeric>
#include <random>
#include <set>

#include <gtest/gtest.h>

#include "base/endian.h"
#include "base/logging.h"
#include "format/index_order.h"
#include "format/row/field_values.h"
#include "kv/indexes.h"
#include "kv/model_testing.h"
#include "kv/recovery.h"
#include "kv/store_directory.h"
#include "model/table_index.h"

namespace strom::kv {
namespace {

using format::RowValue;
using format::Value;
using model::DataType;
using model::Offset;
using std::chrono::seconds;
using testing::PutRow;
using testing::TabletSite;

using Texts = std::multiset<std::string>;
using Files = std::map<std::string, Buffer>;

std::string store_path(TabletSite& site) {
  return site.site.directory->state_path(log::testing::table(), log::testing::bucket());
}

std::string indexes_path(TabletSite& site) { return store_path(site) + "/index"; }

// An empty list of columns drops the index.
void set_index(TabletSite& site, const std::string& name, const std::vector<std::string>& columns,
               bool ordered = false) {
  auto info = std::make_shared<model::TableInfo>(*site.table->info());
  info->properties.erase(model::index_key(name));
  info->properties.erase(model::ordered_index_key(name));
  if (!columns.empty())
    info->properties.set(ordered ? model::ordered_index_key(name) : model::index_key(name),
                         model::print_index_columns(columns));
  site.table = Table::make(info, site.table->rows()->schemas).value();
  site.tablet->set_table(site.table);
}

void await_complete(TabletSite& site) {
  const auto is_done = [&] {
    return site.tablet->indexes() == nullptr ||
           std::ranges::all_of(site.tablet->indexes()->all(), [](const auto& entry) {
             return entry.second->is_wanted() ? entry.second->is_complete() : !entry.second->is_running();
           });
  };
  ASSERT_TRUE(site.site.world.run_until(is_done, std::chrono::minutes(10)));
}

std::string ordered_bytes(const std::vector<Value>& values) {
  Buffer bytes;
  for (const Value& value : values) EXPECT_TRUE(format::append_ordered(value, bytes).ok());
  return std::string(as_text(bytes));
}

IndexQuery query_of(ColumnIds columns, const std::vector<RowValue>& values, bool ordered = false) {
  std::set<IndexRange> ranges;
  for (const RowValue& value : values) {
    Buffer hashes(value.fields.size() * format::kIndexHashSize);
    for (size_t i = 0; i < value.fields.size(); ++i)
      store_be(hashes.data() + i * format::kIndexHashSize, format::index_hash(value.fields[i]).value());
    const std::string prefix = ordered ? ordered_bytes(value.fields) : std::string(as_text(hashes));
    ranges.insert({prefix, prefix});
  }
  return {.index = {std::move(columns), ordered},
          .ranges = std::make_shared<const std::vector<IndexRange>>(ranges.begin(), ranges.end())};
}

// All pages as one.
IndexPage look_up_all(TabletSite& site, IndexQuery query) {
  IndexPage all;
  while (true) {
    const IndexPage page = site.run(site.tablet->index_lookup(query)).value();
    all.values.insert(all.values.end(), page.values.begin(), page.values.end());
    all.scanned = all.scanned || page.scanned;
    all.rows_read += page.rows_read;
    all.entries_read += page.entries_read;
    if (!page.next_key) return all;
    query.from_key = *page.next_key;
  }
}

void read_files(async::Disk& disk, const std::string& directory, Files& files) {
  if (!disk.exists(directory)) return;
  for (const async::DirectoryEntry& entry : disk.list(directory).value()) {
    const std::string path = async::join_path(directory, entry.name);
    if (entry.is_directory) {
      read_files(disk, path, files);
    } else {
      files[path] = disk.read_file(path, SIZE_MAX).value();
    }
  }
}

// Restarts the site, whose indexes have the files that `change` leaves.
void with_index_files(TabletSite& site, const std::function<void(Files&)>& change) {
  site.close();
  async::Disk& disk = site.site.runtime->disk();
  Files files;
  read_files(disk, indexes_path(site), files);
  change(files);
  ASSERT_TRUE(disk.remove_all(indexes_path(site)).ok());
  for (const auto& [path, content] : files) {
    ASSERT_TRUE(disk.create_directories(path.substr(0, path.rfind('/'))).ok());
    ASSERT_TRUE(disk.replace_file(path, content).ok());
  }
  ASSERT_TRUE(site.open().ok());
}

// --- single cases, on the table (id, user, note) with an index on user

testing::TableSpec users_table(model::Properties properties = {{"table.index.by_user", "user"}}) {
  return {.schema = model::SchemaBuilder()
                        .column("id", DataType::integer())
                        .column("user", DataType::integer())
                        .column("note", DataType::string())
                        .primary_key({"id"})
                        .build()
                        .value(),
          .properties = std::move(properties)};
}

void put_users(TabletSite& site, int32_t from, int32_t to, const std::function<int32_t(int32_t)>& user_of) {
  for (int32_t first = from; first < to; first += 500) {
    std::vector<PutRow> rows;
    for (int32_t id = first; id < std::min(to, first + 500); ++id)
      rows.push_back({RowValue{{Value(id), Value(user_of(id)), Value("n")}}});
    site.put(rows).value();
  }
}

IndexPage rows_of_user(TabletSite& site, int32_t user) {
  return look_up_all(site, query_of({1}, {RowValue{{Value(user)}}}));
}

const Index& user_index(TabletSite& site) { return *site.tablet->indexes()->find({{1}}); }

int32_t fifth_of(int32_t id) { return id / 5; }

class IndexTest : public ::testing::Test {
 public:
  IndexTest() { set_log_level(LogLevel::kError); }
  ~IndexTest() override { set_log_level(LogLevel::kInfo); }
};

// The values were computed from the format's document.
TEST_F(IndexTest, HashesAreStableAndTheSameInEveryRowFormat) {
  const std::vector<std::tuple<DataType, Value, uint64_t>> cases{
      {DataType::tiny_int(), Value(int8_t{7}), 0x63cb'e1e4'5932'0dd7},
      {DataType::big_int(), Value(int64_t{7}), 0x63cb'e1e4'5932'0dd7},
      {DataType::small_int(), Value(int16_t{-1}), 0xe4d9'7177'1b65'2c20},
      {DataType::integer(), Value(int32_t{-1}), 0xe4d9'7177'1b65'2c20},
      {DataType::string(), Value("secondary index"), 0xb275'a97c'4721'ff30},
      {DataType::character(20), Value("secondary index"), 0xb275'a97c'4721'ff30},
      {DataType::decimal(5, 2), Value(format::Decimal{-1250, 5, 2}), 0x9069'09c7'a8ca'7605},
      {DataType::decimal(30, 2), Value(format::Decimal{-1250, 30, 2}), 0x9069'09c7'a8ca'7605},
      {DataType::timestamp(6), Value(format::Timestamp{1'700'000'000'123, 456'789}), 0x1e2c'c661'19ba'8908}};
  for (const auto& [type, value, hash] : cases) {
    EXPECT_EQ(format::index_hash(value).value(), hash) << value;
    for (const format::RowFormat row_format : {format::RowFormat::kCompacted, format::RowFormat::kIndexed}) {
      Buffer memory;
      const format::FieldBytes field = format::encode_field(row_format, type, value, memory).value();
      EXPECT_EQ(format::index_hash(row_format, type, field).value(), hash) << value;
    }
  }
}

// The bytes were computed from the format's document.
TEST_F(IndexTest, OrderedBytesAreStableAndTheSameInEveryRowFormat) {
  using std::string_literals::operator""s;
  const std::vector<std::tuple<DataType, Value, std::string>> cases{
      {DataType::tiny_int(), Value(int8_t{7}), "\x08\x80\0\0\0\0\0\0\x07"s},
      {DataType::big_int(), Value(int64_t{-1}), "\x08\x7f" + std::string(7, '\xff')},
      {DataType::character(20), Value("a\1z"), "\0a\1\2z\0"s},
      {DataType::decimal(30, 2), Value(format::Decimal{-2, 30, 2}),
       "\x10\x7f" + std::string(14, '\xff') + "\xfe"},
      {DataType::timestamp(6), Value(format::Timestamp{1, 456'789}), "\x0a\x80\0\0\0\0\0\0\x01\x01\xc8"s}};
  for (const auto& [type, value, bytes] : cases) {
    EXPECT_EQ(ordered_bytes({value}), bytes) << value;
    for (const format::RowFormat row_format : {format::RowFormat::kCompacted, format::RowFormat::kIndexed}) {
      Buffer memory;
      Buffer found;
      const format::FieldBytes field = format::encode_field(row_format, type, value, memory).value();
      ASSERT_TRUE(format::append_ordered(row_format, type, field, found).ok());
      EXPECT_EQ(as_text(found), bytes) << value;
    }
  }
}

TEST_F(IndexTest, OrderedBytesKeepTheOrderOfTextAndEndWhereTheyShould) {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp)
  std::set<std::string> texts;
  while (texts.size() < 2000) {
    std::string text(random() % 2 == 0 ? 0 : format::kMaxOrderedText - 3, 'a');
    for (size_t i = random() % 7; i > 0; --i) text += "\0\1\2\x7f\xff"[random() % 5];
    texts.insert(text);
  }
  std::string previous;
  for (const std::string& text : texts) {
    const std::string bytes = ordered_bytes({Value(text)});
    ASSERT_LE(previous, bytes);
    ASSERT_TRUE(previous.empty() || previous == bytes || !bytes.starts_with(previous));
    const std::string entry = ordered_bytes({Value(text), Value(), Value(0), Value(text)}) + text;
    ASSERT_EQ(as_text(format::skip_ordered(as_bytes(entry), 4)), text);
    previous = bytes;
  }
}

TEST_F(IndexTest, AProbeSweepsTheStaleEntriesThatItHasMet) {
  for (const bool descending : {false, true}) {
    TabletSite site(users_table({{"table.ordered-index.by_user", "user"}}));
    put_users(site, 0, 900, std::identity());
    put_users(site, descending ? 800 : 0, descending ? 900 : 100, [](int32_t) { return 450; });
    await_complete(site);
    IndexQuery query = query_of({1}, {RowValue()}, true);
    query.probed_rows = 10;
    query.descending = descending;
    EXPECT_EQ(look_up_all(site, query).entries_read, 110);
    site.site.world.run_for(seconds(1));
    const IndexPage page = look_up_all(site, query);
    EXPECT_LE(page.entries_read, 15);
    EXPECT_EQ(site.values(as_bytes(page.values.at(9))).fields[0], Value(descending ? 790 : 109));
  }
}

TEST_F(IndexTest, ALookupReadsNoMoreInATableOfTenTimesTheSize) {
  TabletSite site(users_table());
  for (const int32_t rows : {300, 3000}) {
    put_users(site, rows == 300 ? 0 : 300, rows, fifth_of);
    const IndexPage page = rows_of_user(site, 7);
    EXPECT_EQ(page.values.size(), 5U);
    EXPECT_EQ(page.rows_read, 5);
    EXPECT_EQ(page.entries_read, 5);
  }
}

TEST_F(IndexTest, ATableWithoutAnIndexHasNoneOfItsFiles) {
  TabletSite site(users_table({}));
  put_users(site, 0, 50, fifth_of);
  EXPECT_EQ(site.tablet->indexes(), nullptr);
  EXPECT_TRUE(rows_of_user(site, 7).scanned);
  set_index(site, "by_user", {"user"});
  await_complete(site);
  EXPECT_FALSE(rows_of_user(site, 7).scanned);
  set_index(site, "by_user", {});
  await_complete(site);
  EXPECT_TRUE(site.site.runtime->disk().list(indexes_path(site)).value().empty());
  site.restart();
  EXPECT_FALSE(site.site.runtime->disk().exists(indexes_path(site)));
}

TEST_F(IndexTest, ABuildOfSeveralStepsMissesNoConcurrentWrite) {
  TabletSite site(users_table({}));
  put_users(site, 0, 9000, [](int32_t id) { return id % 3; });
  set_index(site, "by_user", {"user"});
  int32_t moved = 0;
  do {
    put_users(site, moved * 1777 % 9000, moved * 1777 % 9000 + 1, [](int32_t) { return 3; });
  } while (++moved < 1000 && !user_index(site).is_complete());
  await_complete(site);
  EXPECT_GT(moved, 1);
  const IndexPage page = rows_of_user(site, 3);
  EXPECT_FALSE(page.scanned);
  EXPECT_EQ(std::ssize(page.values), moved);
  EXPECT_EQ(look_up_all(site, query_of({1}, {{{Value(0)}}, {{Value(1)}}, {{Value(2)}}})).values.size(),
            static_cast<size_t>(9000 - moved));
}

TEST_F(IndexTest, StaleEntriesGoAfterALookupOrManyUpdates) {
  TabletSite site(users_table());
  put_users(site, 0, 200, [](int32_t id) { return id < 100 ? 1 : 2; });
  put_users(site, 1, 200, [](int32_t) { return 3; });
  EXPECT_EQ(rows_of_user(site, 1).entries_read, 100);
  site.site.world.run_for(seconds(1));
  const IndexPage cleaned = rows_of_user(site, 1);
  EXPECT_EQ(cleaned.values.size(), 1U);
  EXPECT_EQ(cleaned.entries_read, 1);
  for (int32_t user = 4; user < 12; ++user) put_users(site, 0, 200, [user](int32_t) { return user; });
  site.site.world.run_for(seconds(30));
  EXPECT_LT(rows_of_user(site, 2).entries_read, 5);  // The sweep's filter has false positives.
  EXPECT_EQ(rows_of_user(site, 11).values.size(), 200U);
}

TEST_F(IndexTest, RecoveryReplaysALaggingIndexAndRebuildsACorruptOne) {
  TabletSite site(users_table());
  put_users(site, 0, 100, fifth_of);
  Files earlier;
  with_index_files(site, [&](Files& files) { earlier = files; });
  EXPECT_TRUE(user_index(site).is_complete());
  put_users(site, 100, 150, fifth_of);
  with_index_files(site, [&](Files& files) { files = earlier; });
  EXPECT_EQ(rows_of_user(site, 25).values.size(), 5U);
  await_complete(site);
  EXPECT_EQ(user_index(site).built_rows(), 0);
  EXPECT_EQ(rows_of_user(site, 25).rows_read, 5);
  with_index_files(site, [](Files& files) {
    for (auto& [path, content] : files) content.front() ^= path.ends_with(".sst") ? 1 : 0;
  });
  EXPECT_EQ(rows_of_user(site, 25).values.size(), 5U);
  await_complete(site);
  EXPECT_EQ(user_index(site).built_rows(), 150);
  EXPECT_EQ(rows_of_user(site, 25).rows_read, 5);
}

// A follower opens no store, and other rows then get the lost offsets.
TEST_F(IndexTest, AnIndexThatIsAheadOfTheLogIsForgottenBeforeItsOffsetsAreReused) {
  TabletSite site(users_table());
  put_users(site, 0, 100, fifth_of);
  site.close();
  async::Disk& disk = site.site.runtime->disk();
  ASSERT_TRUE(MarkFile(disk, indexes_path(site) + "/1").write({.holds = {}, .may_hold = Offset(101)}).ok());
  EXPECT_EQ(StoreDirectory(disk, store_path(site)).prepare(Offset(100)).value().holds.applied, Offset(100));
  EXPECT_FALSE(disk.exists(indexes_path(site) + "/1"));
}

TEST_F(IndexTest, APromotedStandbyHasItsIndex) {
  TabletSite site(users_table());
  const TabletSurroundings around{*site.site.runtime, site.site.loop(), *site.stores,  site.ids,
                                  *site.snapshots,    site.buffers,     site.row_cache};
  const KvTablet::Spec spec{log::testing::table(), "/data/standby", site.table};
  async::StopSource stop;
  RecoveredState standby;
  put_users(site, 0, 100, fifth_of);
  EXPECT_TRUE(site.run(advance_standby(around, spec, *site.log, site.log->end_offset(), stop, standby)).ok());
  put_users(site, 100, 150, fifth_of);
  EXPECT_TRUE(site.run(site.tablet->close()).ok());
  site.tablet =
      site.run(KvTablet::open(around, spec, *site.log, site.log->end_offset(), stop, &standby)).value();
  EXPECT_EQ(user_index(site).built_rows(), 0);
  EXPECT_EQ(rows_of_user(site, 7).rows_read, 5);
  EXPECT_EQ(rows_of_user(site, 25).rows_read, 5);
}

// --- the model

class IndexModelRun {
 public:
  IndexModelRun(const testing::ModelEngine& engine, uint64_t seed)
      : engine_(engine), site_(engine.table, seed, segments()), schemas_(site_) {}

  void run() {
    for (int round = 0; round < 300 && !::testing::Test::HasFatalFailure(); ++round) {
      if (round < 2 || chance(0.03)) change_index();
      put_some();
      if (chance(0.8)) settle();
      if (chance(0.3)) check();
      if (chance(0.1)) site_.site.world.run_for(seconds(11));
      if (chance(0.05)) (void)schemas_.alter();
      if (chance(0.02)) site_.site.world.run_for(std::chrono::milliseconds(testing::kModelTtlMs / 12 * 5));
      if (chance(0.02)) take_snapshot();
      // The first half is calm, so that the changes add up to sweeps.
      if (round > 150 && chance(0.15)) fail();
    }
    site_.tablet->apply_until(site_.log->end_offset());
    await_complete(site_);
    check();
    EXPECT_GT(indexed_lookups_, 20);
    EXPECT_TRUE(has_swept_);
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
  template <class T>
  const T& any_of(const std::vector<T>& all) {
    return all[static_cast<size_t>(random(0, static_cast<int32_t>(all.size()) - 1))];
  }
  bool chance(double probability) { return site_.site.world.chance(probability); }
  model::SchemaId newest() const { return site_.table->schemas().latest_id(); }

  RowValue random_row() {
    const auto maybe = [this](const Value& value) { return chance(0.15) ? Value() : value; };
    const int64_t version = site_.table->info()->options.kv_ttl
                                ? site_.now_ms() - random(-1, 3) * (testing::kModelTtlMs / 12 * 5)
                                : random(0, 9);
    return {{Value(random(0, 80)), maybe(Value(version)), maybe(Value(random(-3, 3))),
             maybe(Value(random(-9, 9))), maybe(Value(fmt::format("n{}", random(0, 4)))),
             maybe(Value(fmt::format("{}", random(0, 9))))}};
  }

  // The first index is only ever replaced.
  void change_index() {
    const int32_t number = model::has_indexes(site_.table->info()->properties) ? random(0, 2) : 0;
    std::vector<std::string> columns;
    for (int32_t i = random(number == 0 ? 1 : 0, 3); i > 0; --i) {
      const std::string& name = any_of(site_.table->info()->schema.columns()).name;
      if (std::ranges::count(columns, name) == 0) columns.push_back(name);
    }
    set_index(site_, std::to_string(number), columns, chance(0.5));
  }

  void put_some() {
    const model::SchemaId schema = chance(0.7) ? newest() : model::SchemaId(random(1, newest().value));
    PutRequest request;
    if (engine_.partial_updates && chance(0.4)) {
      for (int32_t position = 0; const std::optional<size_t> column : schemas_.columns_of(schema)) {
        if (column == 0U || chance(0.5)) request.target_columns.push_back(position);
        ++position;
      }
    }
    request.overwrite = chance(0.2);
    std::vector<PutRow> rows;
    for (int32_t i = random(1, 40); i > 0; --i)
      rows.push_back({schemas_.from_model(schema, random_row()), chance(0.15)});
    request.records = site_.batch(rows, {.schema = schema});
    const auto result = site_.run(site_.tablet->put(std::move(request)));
    ASSERT_TRUE(result.ok() || result.code() == ErrorCode::kStorageBackpressure) << result.error().message;
  }

  // One of the stores may refuse a put that the others have taken.
  void settle() {
    site_.full_after = chance(0.2) ? std::optional(random(0, 4)) : std::nullopt;
    site_.tablet->apply_until(site_.log->end_offset() - (chance(0.7) ? 0 : random(0, 60)));
    site_.full_after.reset();
  }

  void take_snapshot() {
    ASSERT_TRUE(site_.run(site_.log->flush()).ok());
    const std::string directory = fmt::format("/data/copy-{}", ++snapshots_);
    site_.snapshots->mark = site_.run(site_.tablet->checkpoint(directory)).value();
    site_.snapshots->directory = directory;
    const auto all = [](const log::SegmentInfo&) { return true; };
    if (chance(0.5))
      ASSERT_TRUE(site_.run(site_.log->delete_segments_before(site_.snapshots->mark->applied, all)).ok());
  }

  void fail() {
    site_.unsettled = random(0, 60);
    const int32_t kind = random(0, 5);
    if (kind < 3) {
      site_.crash(kind == 0 ? async::Crash::kProcess : async::Crash::kPowerLoss);
    } else if (kind == 3) {
      site_.unsettled = 0;
      site_.lose_state();
      ASSERT_TRUE(site_.open().ok());
    } else {
      with_index_files(site_, [this, kind](Files& files) {
        if (kind == 4) return std::swap(files, earlier_files_);
        for (auto& [path, content] : files) content.back() ^= chance(0.3) ? 1 : 0;
      });
    }
    // A leader serves reads only once its watermark has reached the end of its log.
    site_.tablet->apply_until(site_.log->end_offset());
    check();
  }

  void check() {
    for (const model::TableIndex& index : model::table_indexes(*site_.table->info())) {
      check(index);
      if (index.ordered) check_range(index);
    }
  }

  void check(const model::TableIndex& index) {
    const auto count = static_cast<size_t>(random(1, static_cast<int32_t>(index.columns.size())));
    const auto indexed = [&](const RowValue& row) {
      RowValue values;
      for (size_t i = 0; i < count; ++i)
        values.fields.push_back(row.fields[*site_.table->info()->schema.index_of(index.columns[i].name)]);
      return values;
    };
    const std::map<std::string, RowValue> rows = site_.rows();
    std::vector<RowValue> wanted{indexed(schemas_.from_model(newest(), random_row()))};
    const double share = chance(0.5) ? 0.03 : 1;
    for (const auto& [key, row] : rows) {
      if (chance(share)) wanted.push_back(indexed(row));
    }
    std::erase_if(wanted,
                  [](const RowValue& values) { return std::ranges::any_of(values.fields, &Value::is_null); });
    Texts expected;
    for (const auto& [key, row] : rows) {
      if (std::ranges::count(wanted, indexed(row)) > 0) expected.insert(format::debug_text(row));
    }
    IndexQuery query = query_of(index.column_ids(), wanted, index.ordered);
    if (chance(0.5)) query.max_bytes = static_cast<size_t>(random(0, 400));
    if (chance(0.1)) query.max_entries = static_cast<size_t>(random(0, 30));
    const IndexPage page = look_up_all(site_, query);
    Texts found;
    for (const std::string& value : page.values)
      found.insert(format::debug_text(site_.values(as_bytes(value))));
    // A row may have expired meanwhile.
    if (found != expected && site_.rows().size() < rows.size()) return;
    ASSERT_EQ(found, expected) << "index " << Index::name_of(query.index) << ", scanned " << page.scanned;
    has_swept_ = has_swept_ || site_.tablet->indexes()->find(query.index)->swept_entries() > 0;
    indexed_lookups_ += page.scanned || found.empty() ? 0 : 1;
  }

  void check_range(const model::TableIndex& index) {
    const size_t column = *site_.table->info()->schema.index_of(index.columns.front().name);
    const auto bound = [&] { return schemas_.from_model(newest(), random_row()).fields[column]; };
    const auto precedes = [](const Value& a, const Value& b) {
      return !a.is_null() && (b.is_null() || format::sql_order(a, b) < 0);
    };
    const auto [min, max] = std::ranges::minmax({bound(), bound()}, precedes);
    const std::map<std::string, RowValue> rows = site_.rows();
    std::vector<Value> expected;
    for (const auto& [key, row] : rows) {
      if (!precedes(row.fields[column], min) && !precedes(max, row.fields[column]))
        expected.push_back(row.fields[column]);
    }
    std::ranges::sort(expected, precedes);
    IndexQuery query{.index = IndexId::of(index),
                     .ranges = std::make_shared<const std::vector<IndexRange>>(
                         1, IndexRange{ordered_bytes({min}), ordered_bytes({max})})};
    if (chance(0.6)) {
      query.probed_rows = random(1, 20);
      query.descending = chance(0.5);
      if (query.descending) std::ranges::reverse(expected);
      expected.resize(std::min(expected.size(), *query.probed_rows));
    } else if (chance(0.5)) {
      query.max_bytes = static_cast<size_t>(random(0, 400));
    }
    const IndexPage page = look_up_all(site_, query);
    std::vector<Value> found;
    found.reserve(page.values.size());
    for (const std::string& value : page.values)
      found.push_back(site_.values(as_bytes(value)).fields[column]);
    if (!query.probed_rows) std::ranges::sort(found, precedes);
    if ((query.probed_rows && page.scanned) || site_.rows().size() < rows.size()) return;
    ASSERT_EQ(found, expected) << "index " << Index::name_of(query.index) << " from " << min << " to " << max;
  }

  const testing::ModelEngine& engine_;
  TabletSite site_;
  testing::ModelSchemas schemas_;
  Files earlier_files_;
  int snapshots_ = 0;
  int indexed_lookups_ = 0;
  bool has_swept_ = false;
};

class IndexModelTest : public IndexTest, public ::testing::WithParamInterface<testing::ModelEngine> {};

TEST_P(IndexModelTest, LookupsReturnWhatAScanDoes) {
  const char* scale = std::getenv("STROM_TEST_SCALE");
  std::vector<uint64_t> seeds(scale != nullptr && std::string_view(scale) == "full" ? 15 : 1);
  std::iota(seeds.begin(), seeds.end(), 1);
  if (const char* seed = std::getenv("STROM_SIM_SEED")) seeds = {std::strtoull(seed, nullptr, 10)};
  for (const uint64_t seed : seeds) {
    IndexModelRun(GetParam(), seed).run();
    ASSERT_FALSE(HasFailure()) << "run it again: STROM_SIM_SEED=" << seed
                               << " strom_kv_test --gtest_filter=*Index*/" << GetParam().name;
  }
}

INSTANTIATE_TEST_SUITE_P(Engines, IndexModelTest, ::testing::ValuesIn(testing::model_engines()),
                         [](const auto& info) { return info.param.name; });

}  // namespace
}  // namespace strom::kv
