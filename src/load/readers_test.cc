// The CSV and JSON readers find the same records however their input is cut into chunks.
#include <random>
#include <set>

#include <gtest/gtest.h>

#include "load/csv_header.h"
#include "load/json_reader.h"
#include "text/cell_text.h"
#include "text/csv.h"
#include "text/csv_reader.h"

namespace strom::load {
namespace {

using Records = std::vector<std::string>;

// "LINE:cell|<quoted cell>|", and the error last.
Records csv_records(const std::string& text, size_t chunk_bytes) {
  const auto bytes = text::bytes_of(text, chunk_bytes);
  text::CsvReader reader(*bytes);
  for (Records records;; reader.advance()) {
    const auto cells = reader.peek({});
    if (!cells.ok()) records.push_back(cells.error().message);
    if (!cells.ok() || cells->empty()) return records;
    records.push_back(fmt::format("{}:", reader.line()));
    for (const text::CsvCell& cell : *cells)
      records.back() += cell.quoted ? fmt::format("<{}>|", cell.text) : fmt::format("{}|", cell.text);
  }
}

Records json_records(const std::string& text, size_t chunk_bytes) {
  const auto bytes = text::bytes_of(text, chunk_bytes);
  JsonReader reader(*bytes);
  for (Records records;;) {
    const auto record = reader.next();
    if (!record.ok()) records.emplace_back("error");
    if (!record.ok() || record->empty()) return records;
    records.push_back(fmt::format("{}:{}", reader.line(), *record));
  }
}

TEST(CsvReader, FindsRecordsAndTheirLines) {
  for (const size_t chunk : {size_t{1}, size_t{100}}) {
    EXPECT_EQ(csv_records("a,b\r\n1,\n\n,", chunk), (Records{"1:a|b|", "2:1||", "3:|", "4:||"}));
    EXPECT_EQ(csv_records("a\rb\r", chunk), (Records{"1:a|", "2:b|"}));
    EXPECT_EQ(csv_records("a\nb\rc\n", chunk), (Records{"1:a|", "2:b\rc|"}));
    EXPECT_EQ(csv_records("\"a,\"\"b\r\n\",\"\"\n5", chunk), (Records{"1:<a,\"b\r\n>|<>|", "3:5|"}));
    EXPECT_EQ(csv_records("1\n\"a", chunk), (Records{"1:1|", "unterminated quote"}));
    EXPECT_EQ(csv_records("\"a\"b", chunk), (Records{"expected ',' after the closing quote, found 'b'"}));
    EXPECT_EQ(csv_records("", chunk), Records{});
  }
}

TEST(CsvHeader, NumberedNamesAreDistinctAndFirstOccurrencesStay) {
  EXPECT_EQ(numbered_names({"", "a", "a", "", "a_2"}), (Records{"", "a", "a_3", "column4", "a_2"}));
  const Records samples{"", "a", "A", "a_2", "column2", "column3", "column2_2"};
  for (unsigned seed = 1; seed <= 500; ++seed) {
    std::mt19937 random(seed);
    Records given(1 + random() % 8);
    for (std::string& name : given) name = samples[random() % samples.size()];
    const Records names = numbered_names(given);
    ASSERT_EQ(std::set<std::string>(names.begin(), names.end()).size(), given.size()) << "seed " << seed;
    std::set<std::string> seen;
    for (size_t i = 0; i < given.size(); ++i) {
      const bool stays = given[i].empty() ? i == 0 : seen.insert(given[i]).second;
      ASSERT_EQ(names[i] == given[i], stays) << "seed " << seed;
    }
  }
}

TEST(CsvReader, ReadsWhatIsWritten) {
  for (unsigned seed = 1; seed <= 300; ++seed) {
    std::mt19937 random(seed);
    std::vector<std::string> cells(1 + random() % 4);
    std::string text;
    for (std::string& cell : cells) {
      for (size_t i = random() % 5; i > 0; --i) cell += "a,\"\r\n "[random() % 6];
      text::append_csv(text, cell, ',');
      text += &cell == &cells.back() ? '\n' : ',';
    }
    const auto bytes = text::bytes_of(text, 1 + random() % 4);
    text::CsvReader reader(*bytes);
    std::vector<std::string> read;
    for (const auto found = reader.peek({}).value(); const text::CsvCell& cell : found)
      read.emplace_back(cell.text);
    EXPECT_EQ(read, cells) << "seed " << seed;
  }
}

TEST(CsvReader, ReadsEscapedFieldsInAnyChunks) {
  for (unsigned seed = 1; seed <= 500; ++seed) {
    std::mt19937 random(seed);
    std::vector<std::string> cells(1 + random() % 4);
    std::string text;
    for (std::string& cell : cells) {
      const bool quoted = random() % 2 == 0;
      if (quoted) text += '"';
      for (size_t i = random() % 5; i > 0; --i) {
        cell += "a,\"\\\n "[random() % 6];
        if (std::string_view(quoted ? "\"\\" : ",\"\\\n").contains(cell.back())) text += '\\';
        text += cell.back();
      }
      if (quoted) text += '"';
      text += &cell == &cells.back() ? '\n' : ',';
    }
    const auto bytes = text::bytes_of(text, 1 + random() % 4);
    text::CsvReader reader(*bytes);
    std::vector<std::string> read;
    for (const auto found = reader.peek({.escape = '\\'}).value(); const text::CsvCell& cell : found)
      read.emplace_back(cell.text);
    EXPECT_EQ(read, cells) << "seed " << seed;
    reader.advance();
    EXPECT_EQ(reader.line(), 1 + std::ranges::count(text, '\n')) << "seed " << seed;
  }
}

TEST(JsonReader, FindsRecordsAndTheirLines) {
  for (const size_t chunk : {size_t{1}, size_t{100}}) {
    EXPECT_EQ(json_records("{}\n\n{\"a\":[\n{\"b\":\"}\\\"\"}", chunk),
              (Records{"1:{}", "3:{\"a\":[", "4:{\"b\":\"}\\\"\"}"}));
    EXPECT_EQ(json_records("[{\n},\n{}, 1]\n", chunk), (Records{"1:{\n}", "3:{}", "3:1"}));
    EXPECT_EQ(json_records("{\n}{}", chunk), (Records{"1:{\n}", "2:{}"}));
    EXPECT_EQ(json_records("[{}", chunk), (Records{"1:{}", "error"}));
    EXPECT_EQ(json_records("[] x", chunk), Records{"error"});
  }
}

TEST(PlainDigits, KeepsTheValue) {
  EXPECT_EQ(text::plain_digits("-001.50E+2"), "-150");
  EXPECT_EQ(text::plain_digits(".5e-2"), "0.005");
  EXPECT_EQ(text::plain_digits("0.0"), "0");
  for (const char* bad : {"", ".", "1e", "1e999", "1.2.3", "x"})
    EXPECT_EQ(text::plain_digits(bad), std::nullopt) << bad;
  for (unsigned seed = 1; seed <= 300; ++seed) {
    std::mt19937 random(seed);
    const double number = std::ldexp(static_cast<double>(random()), static_cast<int>(random() % 200) - 100);
    EXPECT_EQ(std::stod(text::plain_digits(fmt::format("{:.17e}", number)).value()), number)
        << "seed " << seed;
  }
}

}  // namespace
}  // namespace strom::load
