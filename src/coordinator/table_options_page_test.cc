#include "coordinator/table_options_page.h"

#include <fstream>
#include <sstream>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "base/source_tree_testing.h"
#include "model/table_options.h"

namespace strom::coordinator {
namespace {

TEST(TableOptionsPage, DescribesEveryOption) {
  const std::string page = render_table_options_page();
  for (const std::string_view key : model::known_table_options()) {
    const size_t begin = page.find(fmt::format("\n| `{}` |", key));
    ASSERT_NE(begin, std::string::npos) << "describe " << key << " in model/option_reference.cc";
    const std::string row = page.substr(begin, page.find('\n', begin + 1) - begin);
    EXPECT_TRUE(row.ends_with(". |")) << "expected a sentence as the description: " << row;
  }
}

TEST(TableOptionsPage, IsCurrent) {
  const std::ifstream file(source_path("docs/reference/table-options.md"));
  std::stringstream page;
  page << file.rdbuf();
  EXPECT_EQ(page.str(), render_table_options_page()) << "run ./dev gen";
}

}  // namespace
}  // namespace strom::coordinator
