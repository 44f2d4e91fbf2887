// Tables of one name are created, dropped, undropped and purged in a store that cannot rename, while the
// store fails at a random change. Each lake table must keep exactly its own files until its own purge.
#include "tier/dropped_lake.h"

#include <atomic>
#include <map>
#include <random>

#include <gtest/gtest.h>

#include "iceberg/catalog.h"
#include "lake/memory_store_testing.h"
#include "model/lake_lineage.h"
#include "paimon/catalog.h"

namespace strom::tier {
namespace {

// The parameter is the format.
class DroppedLake : public testing::TestWithParam<std::string> {
 protected:
  using Files = std::map<std::string, Buffer>;

  DroppedLake() {
    model::Properties options;
    options.set("warehouse", "/lake");
    catalog = (GetParam() == "paimon" ? paimon::open_catalog(options, store)
                                      : iceberg::open_catalog(options, store, nullptr))
                  .value();
    descriptor.schema = model::SchemaBuilder().column("id", model::DataType::integer()).build().value();
    descriptor.distribution = model::Distribution{1, {"id"}};
    store.on_change = [this](const std::string&) {
      using enum lake::MemoryStore::Fault;
      const int64_t left = changes_left--;
      return left > 0 ? kNone : left == 0 && fails_after ? kFailAfter : kFailBefore;
    };
  }

  Files files_in_place() {
    Files files;
    for (const std::string& path : store.paths()) {
      if (path.starts_with(directory)) files[path] = store.read(path).value().value();
    }
    return files;
  }

  void create(const std::string& cluster, model::TableId id) {
    catalog->create_table(dropped.path, descriptor, false).value();
    catalog
        ->evolve_table(dropped.path, {.mode = lake::Evolution::Mode::kClaim,
                                      .table = lake::table_identity(id, model::Timestamp(7)),
                                      .schema_id = model::SchemaId(1),
                                      .descriptor = descriptor,
                                      .owner = model::lake_owner(cluster, id, model::Timestamp(7))})
        .value();
    for (const std::string& name : {store.uuid(), store.uuid(), std::string("repeated")})
      store.write(directory + "data/" + name, Buffer(8, static_cast<uint8_t>(id.value))).value();
    written[id] = files_in_place();
  }

  void drop() { dropped.tables.push_back({*std::exchange(live, std::nullopt), model::Timestamp(7)}); }

  void forget(model::TableId id) {
    std::erase_if(dropped.tables, [&](const auto& table) { return table.id == id; });
  }

  // Returns whether the operation has succeeded although the store may have failed.
  template <class F>
  bool interrupted_or_done(F operation) {
    const bool reliable = random() % 2 == 0;
    changes_left = reliable ? INT64_MAX : static_cast<int64_t>(random() % 16);
    fails_after = random() % 2 == 0;
    const auto result = operation();
    changes_left = INT64_MAX;
    EXPECT_TRUE(result.ok() || !reliable) << result.error().message;
    return result.ok();
  }

  void step(model::TableId fresh) {
    const auto kind = random() % 3;
    if (live && kind != 2) return drop();
    if (kind == 0 || dropped.tables.empty()) {
      if (live || !interrupted_or_done([&] { return vacate_lake_name(*catalog, dropped, "x"); })) return;
      ASSERT_TRUE(files_in_place().empty());
      live = fresh;
      return create(dropped.cluster, fresh);
    }
    const model::TableId id = dropped.tables[random() % dropped.tables.size()].id;
    if (kind == 2 || !written.contains(id)) {
      written.erase(id);
      if (interrupted_or_done([&] { return purge_lake_table(*catalog, dropped, id); })) forget(id);
    } else if (interrupted_or_done([&] { return move_lake_table_back(*catalog, dropped, id); })) {
      forget(id);
      live = id;
    }
  }

  const std::string directory = GetParam() == "paimon" ? "/lake/db.db/t/" : "/lake/db/t/";
  lake::MemoryStore store;
  std::unique_ptr<columnar::Catalog> catalog;
  model::TableDescriptor descriptor;
  model::DroppedLakes dropped{.path = {"db", "t"}, .cluster = "c", .remote_root = "/remote"};
  std::optional<model::TableId> live;
  std::map<model::TableId, Files> written;  // of the tables whose purge has not begun
  std::atomic<int64_t> changes_left = INT64_MAX;
  bool fails_after = false;
  std::mt19937_64 random;
};

TEST_P(DroppedLake, InterruptedMovesAndPurgesKeepEveryOtherFile) {
  const char* given = std::getenv("STROM_SEED");
  const uint64_t seed = given != nullptr ? std::strtoull(given, nullptr, 10) : 1;
  SCOPED_TRACE(fmt::format("STROM_SEED={}", seed));
  random.seed(seed);
  for (int64_t i = 0; i < 600; ++i) {
    dropped.is_in_use = live.has_value();
    ASSERT_NO_FATAL_FAILURE(step(model::TableId(i)));
    if (live) {
      ASSERT_EQ(files_in_place(), written.at(*live)) << "step " << i;
    }
  }
  if (live) drop();
  dropped.is_in_use = false;
  for (const auto& table : dropped.tables) purge_lake_table(*catalog, dropped, table.id).value();
  EXPECT_EQ(store.paths(), std::vector<std::string>());
}

TEST_P(DroppedLake, TheLakeTableOfAnotherClusterIsNeitherMovedNorPurged) {
  live = model::TableId(1);
  create("other", *live);
  drop();
  vacate_lake_name(*catalog, dropped, "x").value();
  purge_lake_table(*catalog, dropped, model::TableId(1)).value();
  dropped.tables.clear();
  EXPECT_FALSE(purge_orphan_lake_table(*catalog, dropped, std::nullopt).value().orphan);
  EXPECT_EQ(files_in_place(), written.at(model::TableId(1)));
}

TEST_P(DroppedLake, ARefusalLeavesTheLakeTableInPlace) {
  live = model::TableId(1);
  create(dropped.cluster, *live);
  drop();
  dropped.tables.back().refusal = "superseded";
  EXPECT_EQ(vacate_lake_name(*catalog, dropped, "x").error().message, "superseded");
  EXPECT_EQ(purge_lake_table(*catalog, dropped, model::TableId(1)).error().message, "superseded");
  EXPECT_FALSE(purge_orphan_lake_table(*catalog, dropped, std::nullopt).value().orphan);
  EXPECT_EQ(files_in_place(), written.at(model::TableId(1)));
}

INSTANTIATE_TEST_SUITE_P(Formats, DroppedLake, testing::Values("paimon", "iceberg"));

}  // namespace
}  // namespace strom::tier
