// CSV is read as RFC 4180 says, and what is written is read back.
#include "csv.h"

#include <sstream>

#include <gtest/gtest.h>

namespace strom::app {
namespace {

// Cells joined by '|', a quoted one in angle brackets; the error at the end.
std::vector<std::string> records(const std::string& text, char delimiter = ',') {
  std::istringstream in(text);
  CsvReader reader(in, delimiter);
  std::vector<std::string> result;
  while (true) {
    auto cells = reader.next();
    if (!cells.ok()) {
      result.push_back("error: " + cells.error().message);
      return result;
    }
    if (!*cells) return result;
    std::string line = std::to_string(reader.line()) + ":";
    for (const CsvCell& cell : **cells) line += (cell.quoted ? "<" + cell.text + ">" : cell.text) + "|";
    result.push_back(line);
  }
}

using Lines = std::vector<std::string>;

TEST(Csv, Cells) {
  EXPECT_EQ(records("a,b\r\n1,\n,\n"), (Lines{"1:a|b|", "2:1||", "3:||"}));
  EXPECT_EQ(records("a;b", ';'), (Lines{"1:a|b|"}));
  EXPECT_EQ(records("\n1"), (Lines{"1:|", "2:1|"}));
  EXPECT_EQ(records("\xef\xbb\xbf"
                    "a"),
            (Lines{"1:a|"}));
  EXPECT_EQ(records(""), Lines{});
}

TEST(Csv, Quotes) {
  EXPECT_EQ(records("\"a,\"\"b\"\"\",\"\"\n"), (Lines{"1:<a,\"b\">|<>|"}));
  EXPECT_EQ(records("\"one\n\ntwo\",3\n4,5\n"), (Lines{"1:<one\n\ntwo>|3|", "4:4|5|"}));
  EXPECT_EQ(records("1\n\"a"), (Lines{"1:1|", "error: unterminated quote"}));
  EXPECT_EQ(records("\"a\"b,c"), (Lines{"error: expected ',' after the closing quote, found 'b,c'"}));
}

TEST(Csv, WritesWhatItReads) {
  std::string text;
  const std::vector<std::string> cells = {"plain", "", "a,b", "say \"hi\"", "two\nlines"};
  for (const std::string& cell : cells) {
    if (!text.empty()) text += ',';
    append_csv(text, cell, ',');
  }
  std::istringstream in(text);
  const auto read = CsvReader(in, ',').next();
  ASSERT_TRUE(read.ok() && read.value());
  std::vector<std::string> found;
  for (const CsvCell& cell : **read) found.push_back(cell.text);
  EXPECT_EQ(found, cells);
}

}  // namespace
}  // namespace strom::app
