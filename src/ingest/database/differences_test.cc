// A difference remains exactly as long as a model of the target differs from the source.
#include "ingest/database/differences.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::ingest::database {
namespace {

TEST(Differences, RemainUntilEachColumnIsOverwritten) {
  using model::DataType;
  model::SchemaBuilder builder;
  builder.column("a", DataType::integer()).column("b", DataType::integer()).column("id", DataType::string());
  const model::Schema schema = builder.primary_key({"id"}).build().value();
  std::mt19937 random(1);
  for (int round = 0; round < 200; ++round) {
    Differences differences;
    std::vector<format::RowValue> source;
    std::vector<format::RowValue> target;
    for (const char last : {'x', 'y', 'z'}) {
      const std::string key = std::string(500, 'k') + last;
      source.push_back({{0, 0, key}});
      target.push_back({{static_cast<int32_t>(random() % 2), static_cast<int32_t>(random() % 2), key}});
      differences.compare(source.back(), target.back(), schema);
    }
    while (source != target) {
      ASSERT_FALSE(differences.empty()) << round;
      format::RowValue& row = target[random() % target.size()];
      const size_t column = random() % 2;
      row.fields[column] = 0;
      differences.overwrite(row, std::vector{static_cast<int32_t>(column), 2}, schema);
    }
    ASSERT_TRUE(differences.empty()) << round;
  }
}

// The rows are read, compared and repaired at three random points of one series of changes.
TEST(Differences, RepairsReachTheSourceAndOverwriteNoChange) {
  using Rows = std::map<int32_t, format::RowValue>;
  model::SchemaBuilder builder;
  for (const char* name : {"id", "a", "b"}) builder.column(name, model::DataType::integer());
  const model::Schema schema = builder.primary_key({"id"}).build().value();
  const std::vector<int32_t> all{0, 1, 2};
  std::mt19937 random(2);
  const auto any = [&](uint32_t limit) { return static_cast<int32_t>(random() % limit); };
  const auto write = [&](Rows& rows, const Differences::Repair& change) {
    const int32_t key = change.row.fields[0].get<int32_t>();
    rows[key].fields.resize(all.size());
    for (const int32_t column : change.columns.empty() ? all : change.columns)
      rows[key].fields[static_cast<size_t>(column)] = change.row.fields[static_cast<size_t>(column)];
    if (change.kind == Differences::Kind::kExtra) rows.erase(key);
  };
  for (int round = 0; round < 2000; ++round) {
    Rows source;
    Rows target;
    for (int32_t key = 0; key < 8; ++key) {
      if (any(4) != 0) (key < 4 ? source : target)[key % 4] = {{key % 4, any(2), any(2)}};
    }
    Differences differences;
    differences.start_recording();
    Rows page;
    std::vector<Differences::Repair> changes;
    for (int32_t step = 0, read_at = any(6); step < 6; ++step) {
      if (step == read_at) page = source;
      const int32_t key = any(4);
      const int32_t kind = source.contains(key) ? any(3) : 0;  // a whole row, one column, or a deletion
      changes.push_back({static_cast<Differences::Kind>(kind),
                         {{key, any(3), any(3)}},
                         kind == 1 ? std::vector{0, 1 + any(2)} : all});
      write(source, changes.back());
    }
    const Differences::Repair* compare_at = &changes[random() % changes.size()];
    for (const Differences::Repair& change : changes) {
      for (int32_t key = 0; key < 4 && &change == compare_at; ++key) {
        const auto found = target.contains(key) ? std::optional(target[key]) : std::nullopt;
        if (page.contains(key)) differences.compare(page[key], found, schema);
        if (!page.contains(key) && found) differences.add_extra(*found, schema);
      }
      if (&change == compare_at) differences.replay_recording();
      write(target, change);
      differences.overwrite(change.row, change.columns, schema);
    }
    for (const Differences::Repair& repair : differences.take_repairs(schema)) {
      const Rows before = target;
      write(target, repair);
      ASSERT_TRUE(target != before) << round;
    }
    ASSERT_TRUE(target == source) << round;
  }
}

}  // namespace
}  // namespace strom::ingest::database
