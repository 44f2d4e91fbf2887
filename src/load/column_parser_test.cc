// Parsing CSV into columns gives the rows, sizes, errors and notices of parsing it row by row.
#include "load/column_parser.h"

#include <random>

#include <gtest/gtest.h>

#include "text/csv.h"

namespace strom::load {
namespace {

struct CellSamples {
  model::DataType type;
  std::vector<std::string> plain;   // The fast path takes these under the default rules.
  std::vector<std::string> others;  // These are in another form, are rounded, or are invalid.
};

std::vector<CellSamples> cell_samples() {
  using model::DataType;
  const std::vector<std::string> numbers{"+5",    " 7",  "1,234", "1.000", "1e3",
                                         "1 234", "1,5", "0x10",  "1e999", "--1"};
  const std::vector<std::string> times{"2024/02/29 1:05 PM",
                                       "2023-02-29",
                                       "1700000000",
                                       "9999-12-31 23:59:59",
                                       "1677-09-21 00:12:43.145",
                                       "2024-01-02 03:04:05.1234567891"};
  return {
      {DataType::boolean(), {"true", "False", "0", "1"}, {"TRUE", "y", " no", "2"}},
      {DataType::tiny_int(), {"-128", "127", "007", "-0"}, {"128", "-129", "1.0"}},
      {DataType::small_int(), {"-32768", "300"}, numbers},
      {DataType::integer(), {"2147483647", "-1"}, numbers},
      {DataType::big_int(), {"-9223372036854775808", "12345678901234"}, {"9223372036854775808", "1.2E+15"}},
      {DataType::float32(), {"0.1", "-0.0", "1e10", "inf"}, {"1e50", "1e-60", "1,5", "1.234,5"}},
      {DataType::float64(), {"1.234", ".5", "NaN", "-Infinity", "17"}, numbers},
      {DataType::decimal(6, 2), {"1234.56", "-.5", "+3"}, {"1.234", "1.230", "12345", "1,5"}},
      {DataType::decimal(38, 0), {"99999999999999999999999999999999999999"}, numbers},
      {DataType::date(), {"2024-02-29", "2024-01-02", "-0001-12-31", "1000000-01-01"}, times},
      {DataType::time(0), {"13:45:07", "00:00"}, {"13:45:07.5", "1:05 PM", "24:00"}},
      {DataType::time(3), {"13:45:07.123"}, {"13:45:07.1234", "13:45:07,5", "13:45Z"}},
      {DataType::timestamp(0),
       {"2024-01-02", "1969-12-31T23:59:59"},
       {"1969-12-31 23:59:59.5", "2024-01-02 03:04Z"}},
      {DataType::timestamp(3), {"2024-01-02 03:04:05.678"}, {"2024-01-02 03:04:05.6789"}},
      {DataType::timestamp(6),
       {"2024-01-02 03:04:05.678901"},
       {"2024-01-02 03:04:05.6789012", "999999-01-01"}},
      {DataType::timestamp_ltz(9), {"2024-01-02T03:04:05.123456789+01:30", "2262-04-11 23:47:16Z"}, times},
      {DataType::string(),
       {"a", "Zoë and more text", "x, \"y\"\nz", " ", "tab\tin a longer text"},
       {"\xff", "long text \xc3"}},
      {DataType::character(2), {"ab", "abc"}, {"\xed\xa0\x80"}},
      {DataType::binary(2), {}, {"0aff", "\\x0a\\xff", "0a"}},
      {DataType::array(DataType::time(0).not_null()),
       {},
       {"[\"01:02\"]", "[\"01:02:03.5\"]", "[]", "[null]"}},
  };
}

// A random table, options and file.
class RandomCsv {
 public:
  explicit RandomCsv(uint32_t seed) : random_(seed) {
    static const std::vector<CellSamples> kSamples = cell_samples();
    model::SchemaBuilder columns;
    std::vector<const CellSamples*> fields;
    for (size_t i = 0, count = 1 + below(4); i < count; ++i) {
      const CellSamples& samples = kSamples[below(kSamples.size())];
      columns.column(names.emplace_back(fmt::format("c{}", i)), samples.type.with_nullable(below(4) > 0));
      if (i > 0 && below(10) == 0) continue;  // The file lacks this column.
      fields.push_back(&samples);
      text.insert(0, names.back() + (i == 0 ? "\n" : ","));
    }
    std::ranges::reverse(fields);
    table.schema = columns.build().value();
    if (below(5) == 0) table.partition_keys = {"c0"};
    options = {.cells = {.decimal_comma = below(5) == 0,
                         .date_format = below(5) == 0 ? "%Y-%d-%m" : "",
                         .epoch_unit = below(5) == 0 ? "s" : ""},
               .delimiter = ','};
    options.cells.thousands_comma = !options.cells.decimal_comma && below(5) == 0;
    if (below(3) == 0) options.cells.nulls = {"NA", "0", "a"};
    for (int line = 0; line < 40; ++line) {
      for (const CellSamples* field : fields) add_cell(*field);
      if (below(40) > 0) text.pop_back();
      text += '\n';
    }
  }

  model::TableInfo table;
  std::vector<std::string> names;
  ReadOptions options;
  std::string text;

 private:
  size_t below(size_t bound) { return random_() % bound; }

  void add_cell(const CellSamples& samples) {
    const auto& choices = samples.plain.empty() || below(6) == 0 ? samples.others : samples.plain;
    std::string cell = choices[below(choices.size())];
    if (below(8) == 0) cell[below(cell.size())] = "0159-+.,:eT "[below(12)];
    if (below(20) == 0) {
      text += std::array{"", "NA", "\"NA\"", "\"\"", " "}[below(5)];
    } else {
      text::append_csv(text, cell, ',');
    }
    text += ',';
  }

  std::mt19937 random_;
};

TEST(ColumnParser, GivesTheRowsAndErrorsOfTheRowParser) {
  size_t good = 0;
  size_t bad = 0;
  for (uint32_t seed = 0; seed < 1000; ++seed) {
    const RandomCsv csv(seed);
    const ColumnMatcher columns(csv.table.schema, csv.names, ColumnMatcher::Use::kAppend);
    const client::RowRouter router = client::RowRouter::make(csv.table).value();
    const client::RowRouter* partitions = csv.table.is_partitioned() ? &router : nullptr;
    LoadNotices row_notices;
    LoadNotices block_notices;
    const auto by_row = read_csv(text::bytes_of(csv.text, 3), {columns, csv.options, row_notices});
    const auto by_block = read_csv(text::bytes_of(csv.text), {columns, csv.options, block_notices});
    ColumnParser parser({columns, csv.options, block_notices}, partitions);
    format::ColumnBlock block = parser.make_block();
    std::vector<format::RowValue> expected;
    while (by_row->advance().value()) {
      SCOPED_TRACE(fmt::format("seed {}, line {}", seed, by_row->position()));
      ASSERT_TRUE(by_block->advance().value());
      const Result<format::RowValue> row = by_row->row();
      const Result<size_t> size =
          row.ok() ? RowCheck(columns, partitions).check(*row, row_notices) : row.error();
      const Result<size_t> added = parser.add_record(*by_block, block);
      ASSERT_EQ(added.code(), size.code());
      ASSERT_EQ(std::exchange(block_notices.rounded_time, false),
                std::exchange(row_notices.rounded_time, false));
      ++(size.ok() ? good : bad);
      if (size.ok()) {
        ASSERT_EQ(*added, *size);
        expected.push_back(*row);
      } else {
        ASSERT_EQ(added.error().message, size.error().message);
      }
    }
    ASSERT_EQ(block.rows(), expected.size()) << "seed " << seed;
    for (size_t i = 0; i < expected.size(); ++i) ASSERT_EQ(block.row(i), expected[i]) << "seed " << seed;
  }
  EXPECT_GT(good, 10'000U);
  EXPECT_GT(bad, 5'000U);
}

TEST(ColumnParser, CanonicalCellsTakeTheFastPath) {
  for (const CellSamples& samples : cell_samples()) {
    format::ColumnBlock block(
        std::make_shared<const model::DataType>(model::DataType::row({{"c", samples.type}})), 1);
    for (const std::string& cell : samples.plain)
      EXPECT_TRUE(text::plain_cell_parser(samples.type, {})(cell, block, 0)) << cell;
  }
}

}  // namespace
}  // namespace strom::load
