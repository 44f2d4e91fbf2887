// Runs every fuzz target on its seeds and on its inputs in corpus/, without libFuzzer. A target aborts on a
// find.
#include <filesystem>
#include <fstream>
#include <iterator>

#include <gtest/gtest.h>

#include "base/logging.h"
#include "base/source_tree_testing.h"
#include "tests/fuzz/target.h"

namespace strom::fuzz {
namespace {

class FuzzTarget : public testing::TestWithParam<Target> {};

TEST_P(FuzzTarget, HoldsItsChecksOnItsSeeds) {
  set_log_level(LogLevel::kError);
  const Target& target = GetParam();
  std::vector<Buffer> inputs = target.seeds();
  ASSERT_FALSE(inputs.empty());
  const std::string corpus = source_path(fmt::format("tests/fuzz/corpus/{}", target.name));
  std::error_code no_corpus;
  for (const auto& entry : std::filesystem::directory_iterator(corpus, no_corpus)) {
    std::ifstream file(entry.path(), std::ios::binary);
    inputs.emplace_back(std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>());
  }
  for (const Buffer& input : inputs) target.run(input);
}

INSTANTIATE_TEST_SUITE_P(All, FuzzTarget, testing::ValuesIn(targets().begin(), targets().end()),
                         [](const auto& info) { return std::string(info.param.name); });

}  // namespace
}  // namespace strom::fuzz
