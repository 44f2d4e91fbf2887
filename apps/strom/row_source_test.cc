// Files become rows of the table, whatever the order of their columns; what can't be read is named with its
// line, after the rows before it.
#include "row_source.h"

#include <sstream>

#include <gtest/gtest.h>

#include "row_sink.h"

namespace strom::app {
namespace {

using format::RowValue;
using format::Value;
using model::DataType;

model::Schema table() {
  return model::SchemaBuilder()
      .column("id", DataType::big_int().not_null())
      .column("name", DataType::string())
      .column("price", DataType::decimal(10, 2))
      .build()
      .value();
}

// Rows as text, and the error behind them.
std::vector<std::string> read_all(RowSource& source) {
  std::vector<std::string> result;
  while (true) {
    auto rows = source.next();
    if (!rows.ok()) {
      result.push_back(rows.error().message);
      return result;
    }
    if (rows->empty()) return result;
    for (const RowValue& row : *rows) result.push_back(format::debug_text(row));
  }
}

using Lines = std::vector<std::string>;

Lines csv(const std::string& text, CsvOptions options = {}) {
  const model::Schema schema = table();
  std::istringstream in(text);
  return read_all(*read_csv(in, schema, options));
}

Lines json(const std::string& text) {
  const model::Schema schema = table();
  std::istringstream in(text);
  return read_all(*read_json(in, schema));
}

TEST(RowSource, Csv) {
  EXPECT_EQ(csv("price,id\n1.5,7\n,8\n"), (Lines{"(7, null, 1.50)", "(8, null, null)"}));
  EXPECT_EQ(csv("name,id\n\"\",1\n,2\n"), (Lines{"(1, \"\", null)", "(2, null, null)"}));
  EXPECT_EQ(csv("1;a;2\n\n", {.delimiter = ';', .header = false}), (Lines{"(1, \"a\", 2.00)"}));
  EXPECT_EQ(csv("2,7\n", {.header = false, .columns = {"price", "id"}}), (Lines{"(7, null, 2.00)"}));
  EXPECT_EQ(csv(""), Lines{});
}

TEST(RowSource, CsvComplaints) {
  EXPECT_EQ(csv("id,name\n1,a\nx,b\n2,c\n"),
            (Lines{"(1, \"a\", null)", "line 3: column id: expected BIGINT NOT NULL, found 'x'"}));
  EXPECT_EQ(csv("id,color\n1,a\n"),
            (Lines{"line 1: the table has no column 'color'; valid columns: id, name, price; use "
                   "--no-header if the file has no header row"}));
  EXPECT_EQ(csv("id,name\n1\n"), (Lines{"line 2: expected 2 fields, found 1"}));
  EXPECT_EQ(csv("name\na\n"), (Lines{"line 2: column id: expected BIGINT NOT NULL, found null"}));
}

TEST(RowSource, Json) {
  EXPECT_EQ(json("{\"id\": 1, \"price\": 2}\n\n{\"name\": \"a\", \"id\": 2}\n"),
            (Lines{"(1, null, 2.00)", "(2, \"a\", null)"}));
  EXPECT_EQ(json("{\"id\": 1}\n{\"id\": \"b\"}\n"),
            (Lines{"(1, null, null)", "line 2: id: expected BIGINT NOT NULL, found 'b'"}));
}

// What a scan writes as an Arrow file or stream is a source of rows again.
TEST(RowSource, ArrowOfOurOwn) {
  const model::Schema schema = table();
  for (const auto kind : {format::arrow::IpcKind::kFile, format::arrow::IpcKind::kStream}) {
    char* bytes = nullptr;
    size_t size = 0;
    std::FILE* out = ::open_memstream(&bytes, &size);
    const auto sink = write_arrow(out, schema.columns(), kind);
    const RowValue row{{Value(int64_t{1}), Value("a"), Value(format::Decimal{5, 10, 2})}};
    ASSERT_TRUE(sink->write({row, row}).ok());
    ASSERT_TRUE(sink->write({row}).ok());
    ASSERT_TRUE(sink->finish().ok());
    std::fclose(out);
    const std::string text(bytes, size);
    std::free(bytes);
    std::istringstream in(text);
    EXPECT_EQ(read_all(*read_arrow(in, schema)), Lines(3, "(1, \"a\", 0.05)"));
    std::istringstream cut(text.substr(0, text.size() / 2));
    EXPECT_FALSE(read_all(*read_arrow(cut, schema)).empty());
  }
}

}  // namespace
}  // namespace strom::app
