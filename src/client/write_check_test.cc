// Rows that pass the check fit a request in the batches that a writer forms, and refused ones do not.
#include "client/write_check.h"

#include <random>

#include <gtest/gtest.h>

#include "client/log_batch_encoder.h"

namespace strom::client {
namespace {

model::TableInfo write_checked_table(std::mt19937& random) {
  model::SchemaBuilder schema;
  schema.column("id", model::DataType::integer()).column("text", model::DataType::string());
  if (random() % 3 == 0) schema.primary_key({"id"});
  model::TableInfo table;
  table.schema = schema.build().value();
  table.bucket_keys = {"id"};
  if (random() % 3 == 0) table.options.log_format = model::LogFormat::kIndexed;
  if (random() % 2 == 0) table.options.arrow_compression = model::ArrowCompression::kNone;
  return table;
}

// Returns the size of the first batch that a writer forms, and removes its rows.
size_t take_checked_batch(const model::TableInfo& table, std::span<const format::RowValue>& rows,
                          size_t batch_bytes) {
  std::unique_ptr<BatchEncoder> batch = std::make_unique<LogBatchEncoder>(table);
  if (table.has_primary_key())
    batch = std::make_unique<KvBatchEncoder>(KvRowFormat::make(table, {}).value(), BatchNumber());
  do {
    EXPECT_TRUE(batch->add(rows.front(), format::ChangeType::kUpdateAfter).ok());
    rows = rows.subspan(1);
  } while (!rows.empty() && batch->value_bytes() < batch_bytes);
  return batch->finish().size();
}

TEST(WriteCheck, AcceptsTheRowsThatFitARequest) {
  int refused = 0;
  for (unsigned seed = 0; seed < 100; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const model::TableInfo table = write_checked_table(random);
    const size_t limit = 4096 + random() % 8192;
    WriteCheck check = WriteCheck::make(table, limit).value();
    std::vector<format::RowValue> accepted;
    for (int32_t id = 0; id < 60; ++id) {
      std::string text(random() % (id % 10 == 9 ? 2 * limit : 400), 'x');
      if (random() % 2 == 0) std::ranges::generate(text, [&] { return static_cast<char>(random() % 128); });
      const format::RowValue row{{format::Value(id), format::Value(text)}};
      std::span<const format::RowValue> alone(&row, 1);
      if (check.add(alone).ok()) {
        accepted.push_back(row);
      } else {
        ++refused;
        EXPECT_GT(take_checked_batch(table, alone, 1) + 600, limit);
      }
    }
    for (std::span<const format::RowValue> rest = accepted; !rest.empty();)
      EXPECT_LT(take_checked_batch(table, rest, check.fitted({}).batch_bytes) + 100, limit);
  }
  EXPECT_GT(refused, 0);
}

}  // namespace
}  // namespace strom::client
