// Patterns agree with fnmatch, and every source name gets a valid target of its own.
#include "ingest/names.h"

#include <algorithm>
#include <random>

#include <fnmatch.h>
#include <gtest/gtest.h>

#include "model/table_path.h"

namespace strom::ingest {
namespace {

std::string random_name(std::mt19937& random, std::string_view alphabet) {
  std::string name(random() % 6, ' ');
  for (char& c : name) c = alphabet[random() % alphabet.size()];
  return name;
}

TEST(IngestNames, PatternsMatchAsInAShell) {
  std::mt19937 random(1);
  for (int round = 0; round < 5000; ++round) {
    const std::string pattern = random_name(random, "ab**.");
    const SourceName name{random_name(random, "ab"), random_name(random, "ab")};
    const std::string text = pattern.contains('.') ? name.to_string() : name.table;
    ASSERT_EQ(matches_pattern(pattern, name), fnmatch(pattern.c_str(), text.c_str(), 0) == 0)
        << pattern << " " << text;
  }
}

TEST(IngestNames, TargetsAreValidAndDistinct) {
  std::mt19937 random(1);
  std::vector<model::PipelineTable> taken;
  for (int round = 0; round < 300; ++round) {
    const std::string wanted = random_name(random, "a_ .\xc3") + std::string(round % 10 == 0 ? 250 : 0, 'x');
    const std::string target = target_name(wanted, taken);
    ASSERT_EQ(model::invalid_new_name_reason(target), std::nullopt) << target;
    ASSERT_EQ(std::ranges::count(taken, target, &model::PipelineTable::table), 0) << target;
    taken.push_back({wanted, target});
  }
}

}  // namespace
}  // namespace strom::ingest
