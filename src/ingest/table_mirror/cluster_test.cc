// The pure parts of a table mirror: its checkpoint, the rules for history, and how columns and options
// follow.
#include <algorithm>
#include <random>

#include <gtest/gtest.h>

#include "ingest/table_mirror/column_steps.h"
#include "ingest/table_mirror/deleted_rows.h"
#include "ingest/table_mirror/history.h"
#include "ingest/table_mirror/slots.h"
#include "ingest/table_mirror/source_cluster.h"
#include "ingest/table_mirror/state.h"
#include "ingest/table_mirror/target_options.h"

namespace strom::ingest::table_mirror {
namespace {

using model::DataType;

TEST(TableMirrorState, SurvivesItsTextAlsoWhenItIsCompressed) {
  std::mt19937 random(1);
  for (const int partitions : {0, 3, 1000}) {
    TableStates states;
    TableState& table = states["shop.orders"];
    table = {.target = "copy.orders", .resync = 2, .source_id = 3, .source_created = 4, .target_id = 5};
    table.properties = {{"table.log.ttl", UINT32_MAX}};
    table.broken = "a \"cause\"";
    table.gaps = {{"p/0", 1, 2}};
    if (partitions > 0) table.deleted = {partitions, model::Timestamp(9)};
    for (int i = 0; i < partitions; ++i) {
      PartitionState& partition = table.partitions[fmt::format("p{}", i)];
      partition = {i, "positions"};
      for (int bucket = 0; bucket < 16; ++bucket) {
        const auto next = static_cast<int64_t>(random() % 1'000'000);
        partition.buckets.push_back({next, next, 1'900'000'000'000 + i, 7, -1, bucket == 3});
      }
    }
    const std::string text = states_to_json(states);
    EXPECT_EQ(text.contains("zstd"), partitions == 1000);
    EXPECT_LT(text.size(), model::kMaxPipelineCheckpointBytes / 2);
    EXPECT_TRUE(parse_states(text).value() == states);
  }
  for (const char* text : {"x", "[]", R"({"version":2,"tables":{}})", R"({"version":1,"tables":{"a.b":{}}})",
                           R"({"version":1,"zstd":"AAAA"})"})
    EXPECT_EQ(parse_states(text).code(), ErrorCode::kInvalidConfig) << text;
}

TEST(TableMirrorDeletedRows, CountThoseThatTheSourceHasDeletedSinceTheCopyBegan) {
  const auto sum = [](int64_t rows, int64_t time) {
    return model::DeletedRows{rows, model::Timestamp(time)};
  };
  EXPECT_EQ(surplus_rows({}, {}, sum(1, 1)), 0);
  EXPECT_EQ(surplus_rows(sum(5, 1), sum(5, 1), {}), 0);
  EXPECT_EQ(surplus_rows(sum(5, 1), sum(8, 2), sum(1, 3)), 2);
  EXPECT_EQ(surplus_rows(sum(5, 1), sum(8, 2), sum(4, 3)), 0);
  EXPECT_EQ(surplus_rows(sum(5, 1), sum(3, 2), {}), 3);
  const model::DeletedRows of_old_release{3, model::Timestamp(4), true};
  EXPECT_EQ(surplus_rows({}, of_old_release, sum(10, 3)), 3);
  EXPECT_EQ(surplus_rows({}, of_old_release, sum(13, 5)), 0);
}

TEST(TableMirrorDeletedRows, GiveAWarningWhateverTheTargetHasDeleted) {
  const model::TableInfo table;
  const model::DeletedRows before{5, model::Timestamp(1)};
  for (int64_t rows = 0; rows < 6; ++rows) {
    const model::DeletedRows in_target{rows, model::Timestamp(3)};
    const DeletionWarning warning = compare_deletions(before, {8, model::Timestamp(2)}, in_target, table);
    EXPECT_NE(warning.text, "") << rows;
    EXPECT_EQ(warning.has_surplus, rows < 3) << rows;
    EXPECT_EQ(compare_deletions(before, before, in_target, table).text, "") << rows;
  }
}

TEST(TableMirrorHistory, NamesWhatTheSourceHasLost) {
  const BucketState state{.next = 10, .seen = 10, .loss_epoch = -1};
  EXPECT_EQ(judge_history(state, {10, 10, -1, 10}), BucketHistory::kIntact);
  EXPECT_EQ(judge_history(state, {0, 12, kUnknownLossEpoch, 0}), BucketHistory::kIntact);
  EXPECT_EQ(judge_history(state, {0, 12, 4, 10}), BucketHistory::kLossEpoch);
  EXPECT_EQ(judge_history(state, {0, 9, -1, 0}), BucketHistory::kShorter);
  EXPECT_EQ(judge_history(state, {0, 12, -1, 13}), BucketHistory::kShorter);
  EXPECT_EQ(judge_history({.next = 10, .consistent = 15}, {0, 12, -1, 0}), BucketHistory::kShorter);
  EXPECT_EQ(judge_history(state, {11, 12, -1, 10}), BucketHistory::kExpired);
}

struct ModelBatch {
  int64_t base;
  int64_t end;
  int64_t time;
  bool has_rows;
};

void grow_model_log(std::vector<ModelBatch>& log, int64_t& clock, std::mt19937& random) {
  for (auto count = random() % 4; count > 0; --count) {
    const int64_t base = log.empty() ? 0 : log.back().end;
    const bool has_rows = random() % 4 != 0;
    log.push_back({base, base + 1 + (has_rows ? static_cast<int64_t>(random() % 3) : 0), ++clock, has_rows});
  }
}

// Reads the whole log as a session does, and appends the commit time of each new row to `target`.
bool read_model_log(const std::vector<ModelBatch>& log, BucketState& state, std::vector<int64_t>& target) {
  const int64_t end = log.empty() ? 0 : log.back().end;
  if (judge_history(state, {.end = end}) != BucketHistory::kIntact) return false;
  BucketCursor cursor;
  const int64_t from = cursor.begin(state, 0);
  for (const ModelBatch& batch : log) {
    if (batch.end <= from || !batch.has_rows) continue;
    if (!cursor.take(state, {batch.base, std::max(batch.base, from), batch.end, batch.time})) return false;
    for (; state.next < batch.end; ++state.next) {
      if (state.next >= batch.base) target.push_back(batch.time);
    }
  }
  return cursor.advance(state, end) && cursor.verified();
}

// Between two sessions, the source may lose its last batches and write others. A session that succeeds leaves
// the target with exactly the source's rows, and one fails only after a loss.
TEST(TableMirrorHistory, NeverContinuesInAnotherHistory) {
  std::mt19937 random(1);
  int stopped = 0;
  for (int round = 0; round < 2000; ++round) {
    std::vector<ModelBatch> log;
    std::vector<int64_t> target;
    BucketState state;
    int64_t clock = 0;
    for (int session = 0; session < 6; ++session) {
      // Before the first row there is no batch to compare.
      const bool loses = !target.empty() && random() % 5 == 0;
      if (loses) log.resize(random() % log.size());
      grow_model_log(log, clock, random);
      if (!read_model_log(log, state, target)) {
        ASSERT_TRUE(loses) << round;
        ++stopped;
        break;
      }
      std::vector<int64_t> rows;
      for (const ModelBatch& batch : log)
        rows.insert(rows.end(), batch.has_rows ? static_cast<size_t>(batch.end - batch.base) : 0, batch.time);
      ASSERT_EQ(target, rows) << round;
    }
  }
  EXPECT_GT(stopped, 100);
}

using Columns = std::vector<model::Column>;

void place_column(Columns& columns, model::Column column, const std::optional<model::ColumnPosition>& place) {
  auto at = place ? columns.begin() : columns.end();
  if (place && place->after) at = std::next(std::ranges::find(columns, *place->after, &model::Column::name));
  columns.insert(at, std::move(column));
}

Columns apply_column_changes(Columns columns, const model::ColumnChanges& changes, int32_t next_id) {
  const auto find = [&](const std::string& name) {
    return std::ranges::find(columns, name, &model::Column::name);
  };
  for (const auto& [from, to] : changes.rename) find(from)->name = to;
  for (const std::string& name : changes.drop) columns.erase(find(name));
  for (const model::ModifyColumn& change : changes.modify) {
    if (change.type) find(change.name)->type = *change.type;
    if (change.comment) find(change.name)->comment = change.comment;
    if (!change.position) continue;
    const model::Column moved = *find(change.name);
    columns.erase(find(change.name));
    place_column(columns, moved, change.position);
  }
  for (model::AddColumn change : changes.add) {
    change.column.id = next_id++;
    place_column(columns, change.column, change.position);
  }
  return columns;
}

// Any one change of the source is found again from its two schemas, without naming a column twice.
TEST(TableMirrorColumns, RepeatsRandomChanges) {
  std::mt19937 random(1);
  for (int round = 0; round < 2000; ++round) {
    Columns columns;
    for (int i = 0; i < 7; ++i)
      columns.push_back({.name = fmt::format("c{}", i), .type = DataType::integer(), .id = i});
    const std::string key = columns[random() % columns.size()].name;
    const auto place = [&] {
      return model::ColumnPosition{random() % 2 == 0 ? std::optional(key) : std::nullopt};
    };
    model::ColumnChanges made;
    for (const model::Column& column : columns) {
      const auto kind = column.name == key ? 9 : random() % 9;
      if (kind == 0) made.rename.push_back({column.name, column.name + "x"});
      if (kind == 1) made.drop.push_back(column.name);
      if (kind == 2)
        made.modify.push_back({.name = column.name, .type = DataType::big_int(), .comment = "wide"});
      if (kind == 3) made.modify.push_back({.name = column.name, .position = place()});
      if (kind == 4) made.add.push_back({{column.name + "n", DataType::string()}, place()});
      if (kind == 5) made.add.push_back({{column.name + "n", DataType::string()}});
    }
    const model::Schema before = model::Schema::make({columns}).value();
    const model::Schema after = model::Schema::make({apply_column_changes(columns, made, 10)}).value();
    const model::ColumnChanges found = column_step(before, after, {key});
    const model::Schema target = model::Schema::make({apply_column_changes(columns, found, 20)}).value();
    ASSERT_TRUE(renumbered(target).value() == renumbered(after).value()) << round;
    for (const model::ModifyColumn& change : found.modify)
      ASSERT_TRUE(change.name != key && !change.name.ends_with('x')) << round;
  }
}

model::TableInfo source_log_table(model::Properties properties) {
  model::TableInfo table;
  table.path = {"shop", "events"};
  table.schema = model::SchemaBuilder().column("id", DataType::integer()).build().value();
  table.options = model::TableOptions::parse(properties).value();
  table.properties = std::move(properties);
  return table;
}

TargetOptions options_for(model::Properties source, model::Properties set, TargetSite site = {}) {
  return target_options(source_log_table(std::move(source)),
                        {.name = "p", .table_properties = std::move(set)}, site)
      .value();
}

bool has_finding(const TargetOptions& options, const std::string& code) {
  return std::ranges::count(options.findings, code, &model::MirrorFinding::code) > 0;
}

TEST(TableMirrorOptions, KeepsLessOnlyOnRequest) {
  const model::Properties forever{{"table.log.ttl", "0ms"}};
  const model::Properties month{{"table.log.ttl", "30d"}};
  EXPECT_TRUE(options_for({}, {}, {.from_strom = false}).descriptor.properties == forever);
  EXPECT_TRUE(options_for(month, {}, {.from_strom = false}).descriptor.properties == month);
  EXPECT_TRUE(options_for({}, {}).descriptor.properties.empty());
  const model::Properties lake{{"table.log.ttl", "1d"}, {"table.datalake.enabled", "true"}};
  EXPECT_TRUE(options_for(lake, {}).descriptor.properties == lake);
  EXPECT_TRUE(options_for(lake, {}, {.may_enable_lake = false}).descriptor.properties == forever);
  EXPECT_TRUE(has_finding(options_for(forever, month), "keeps_less"));
  EXPECT_TRUE(has_finding(options_for(month, {{"table.log.ttl", "29d"}}), "keeps_less"));
  EXPECT_FALSE(has_finding(options_for(month, forever), "keeps_less"));
}

TEST(TableMirrorOptions, LeavesOutWhatBelongsToTheSourceCluster) {
  const model::Properties source{{"table.replication.factor", "3"},
                                 {"table.leader.rack", "a"},
                                 {"table.mirror", "other/0123456789abcdef"},
                                 {"table.from.the.future", "1"},
                                 {"table.datalake.paimon.s3.secret-key", "hidden"}};
  const TargetOptions remote = options_for(source, {});
  EXPECT_TRUE(remote.descriptor.properties.empty());
  EXPECT_EQ(remote.findings.size(), 3U);
  EXPECT_TRUE(options_for(source, {}, {.same_cluster = true}).descriptor.properties ==
              (model::Properties{{"table.replication.factor", "3"}, {"table.leader.rack", "a"}}));
  EXPECT_FALSE(options_for(source, {{"table.storage", "object"}}, {.same_cluster = true})
                   .descriptor.properties.contains("table.replication.factor"));
}

TEST(TableMirrorOptions, FollowsOnlyWhatTheSourceHasChanged) {
  const model::Properties first{{"table.log.ttl", "1d"}, {"table.log.local-ttl", "1h"}};
  const PropertyChecksums applied = property_checksums(options_for(first, {}).descriptor);
  const model::TableInfo target = source_log_table({{"table.log.ttl", "9d"}, {"table.log.local-ttl", "1h"}});
  EXPECT_TRUE(property_changes(applied, options_for(first, {}).descriptor, target).empty());
  const auto changes =
      property_changes(applied, options_for({{"table.log.ttl", "2d"}}, {}).descriptor, target);
  ASSERT_EQ(changes.size(), 2U);
  EXPECT_TRUE(changes[0].key == "table.log.local-ttl" && !changes[0].value);
  EXPECT_TRUE(changes[1].key == "table.log.ttl" && changes[1].value == "2d");
}

TEST(TableMirrorLogin, RefusesParametersThatWouldHaveNoEffect) {
  const auto security = [](std::string_view url, std::string password) {
    return source_security({.name = "p"}, model::SourceUrl::parse(url).value(), std::move(password));
  };
  const rpc::ClientSecurity good = security("fluss://u@h?tls=true&sasl.mechanism=SCRAM-SHA-512", "p").value();
  EXPECT_TRUE(good.tls && good.mechanism == "SCRAM-SHA-512" && good.user == "u" && good.password == "p");
  for (const char* url :
       {"fluss://h?tls=yes", "fluss://h?ssl=true", "fluss://h?sasl.mechanism=PLAIN", "fluss://u@h"})
    EXPECT_EQ(security(url, "").code(), ErrorCode::kInvalidConfig) << url;
}

TEST(TableMirrorSlots, ServeTablesInTheOrderInWhichTheyAsked) {
  Slots slots(1);
  const std::array<int, 3> tables{};
  EXPECT_TRUE(slots.enter(&tables[0]));
  EXPECT_FALSE(slots.enter(&tables[1]));
  slots.leave(&tables[0]);
  EXPECT_FALSE(slots.enter(&tables[2]));
  EXPECT_TRUE(slots.enter(&tables[1]) && slots.contended());
}

}  // namespace
}  // namespace strom::ingest::table_mirror
