#include "objectstore/session_policy.h"

#include <random>

#include <fnmatch.h>
#include <gtest/gtest.h>
#include <nlohmann/json.hpp>

namespace strom::objectstore {
namespace {

// IAM's matching: `*` and `?` are wildcards that match slashes too, and `${c}` is the character c.
bool policy_reads(const nlohmann::json& policy, const std::string& object) {
  for (const auto& resource : policy["Statement"][0]["Resource"]) {
    std::string pattern = resource;
    for (size_t at = 0; (at = pattern.find("${", at)) != std::string::npos; at += 2)
      pattern.replace(at, 4, {'\\', pattern[at + 2]});
    if (fnmatch(pattern.c_str(), ("arn:aws:s3:::" + object).c_str(), 0) == 0) return true;
  }
  return false;
}

// Short names from a small alphabet are often prefixes of each other, or would match each other as patterns.
TEST(SessionPolicy, ReadsExactlyTheFilesBelowItsDirectories) {
  std::mt19937 random(40);
  const auto random_path = [&](size_t depth) {
    std::string path = random() % 4 == 0 ? "bucket2" : "bucket";
    for (size_t i = 0; i < depth; ++i) {
      path += '/';
      for (size_t length = 1 + random() % 2; length > 0; --length) path += "tt-*?$"[random() % 6];
    }
    return path;
  };
  size_t allowed = 0;
  for (int round = 0; round < 300; ++round) {
    fs::TokenScope scope{.readable = {"/a/local/directory"}};
    for (size_t i = 0; i < 6; ++i)
      (i % 2 == 0 ? scope.readable : scope.listable).push_back("s3://" + random_path(1 + random() % 2));
    const auto policy = nlohmann::json::parse(scoped_policy(scope, {}));
    for (int i = 0; i < 50; ++i) {
      const std::string object = random_path(1 + random() % 3);
      const auto holds = [&](const std::string& directory) {
        return ("s3://" + object).starts_with(directory + "/");
      };
      const bool expected =
          std::ranges::any_of(scope.readable, holds) || std::ranges::any_of(scope.listable, holds);
      ASSERT_EQ(policy_reads(policy, object), expected) << object << " " << policy;
      allowed += expected ? 1 : 0;
    }
  }
  EXPECT_GT(allowed, 500U);
}

}  // namespace
}  // namespace strom::objectstore
