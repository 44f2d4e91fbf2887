#include "strom/metadata/metadata_file.h"

#include <sstream>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace strom::app {
namespace {

using ::testing::HasSubstr;

std::string error_of(const std::string& text) {
  std::istringstream in(text);
  const auto read = read_metadata(in);
  return read.ok() ? "no error" : read.error().message;
}

// Documents, numbers in bytes and nodes without data come back as they were.
TEST(MetadataFile, BringsNodesBack) {
  const MetadataNodes nodes = {{"/a", {}},
                               {"/a/document", {'{', '"', 0xc3, 0xbc, '"', ':', '1', '}'}},
                               {"/a/number", {0, 0, 0, 0, 0, 0, 1, 0xff}},
                               {"/epoch", {'1', '2'}}};
  std::stringstream file;
  write_metadata(nodes, file);
  EXPECT_THAT(file.str(), HasSubstr(R"({"path":"/a/number","hex":"00000000000001ff"})"));
  const auto read = read_metadata(file);
  ASSERT_TRUE(read.ok()) << read.error().message;
  EXPECT_EQ(*read, nodes);
}

// What is something else, or was cut, is refused with its line.
TEST(MetadataFile, RefusesOthers) {
  const std::string head = "{\"kind\":\"strom metadata\",\"version\":1}\n";
  EXPECT_THAT(error_of("id,name\n"), HasSubstr("'id,name'"));
  EXPECT_THAT(error_of("{\"kind\":\"strom metadata\",\"version\":2}\n"), HasSubstr("strom metadata export"));
  EXPECT_THAT(error_of(head), HasSubstr("no metadata"));
  EXPECT_THAT(error_of(head + "{\"path\":\"/a\"}\n{\"path\":\"/b\",\"te"), HasSubstr("line 3"));
  EXPECT_THAT(error_of(head + "{\"path\":\"a\"}\n"), HasSubstr("line 2"));
  EXPECT_THAT(error_of(head + "{\"path\":\"/a\",\"hex\":\"0g\"}\n"), HasSubstr("line 2"));
}

}  // namespace
}  // namespace strom::app
