// A listing has every version that stayed, whatever the registry's page size and whatever changes between its
// pages, and a plan puts references first. The HTTP client is a registry in memory.
#include "registry/registry_reader.h"

#include <random>

#include <gtest/gtest.h>

#include "registry/import_plan.h"

namespace strom::registry {
namespace {

struct PagedRegistry {
  Listing versions = {};
  size_t max_page = 1000;
  bool ignores_offset = false;
  std::function<void()> before_page = [] {};
  int requests = 0;

  Result<webclient::HttpResponse> answer(const webclient::HttpRequest& request) {
    ++requests;
    before_page();
    const bool with_deleted = request.url.contains("deleted=true");
    size_t skip = ignores_offset ? 0 : std::stoul(request.url.substr(request.url.find("offset=") + 7));
    Json page = Json::array();
    for (const auto& [key, version] : versions) {
      if (version.deleted && !with_deleted) continue;
      if (skip > 0) {
        --skip;
      } else if (page.size() < max_page) {
        page.push_back(
            {{"subject", key.subject}, {"version", key.version}, {"id", version.id}, {"schema", "\"int\""}});
      }
    }
    return webclient::HttpResponse{200, json::print(page)};
  }

  Result<Listing> list() {
    const auto http = [this](const webclient::HttpRequest& request) { return answer(request); };
    return RegistryReader(RestClient::open({.url = "http://localhost"}, http).value()).list();
  }
};

TEST(RegistryReader, ListsEveryVersionThatStaysDuringConcurrentChanges) {
  int listed = 0;
  for (uint32_t seed = 0; seed < 40; ++seed) {
    std::mt19937 random(seed);
    const auto any_key = [&random] { return VersionKey{std::to_string(random() % 100), 1}; };
    PagedRegistry source{.max_page = 8 + random() % 40};
    for (int32_t id = 1; id <= 80; ++id) source.versions[any_key()] = {id, random() % 4 == 0};
    Listing stable = source.versions;
    source.before_page = [&] {
      const VersionKey key = any_key();
      stable.erase(key);
      if (source.versions.erase(key) == 0) source.versions[key] = {1000};
    };
    const Result<Listing> found = source.list();
    if (!found.ok()) continue;
    ++listed;
    for (const auto& [key, version] : stable) {
      ASSERT_TRUE(found->contains(key)) << seed;
      EXPECT_EQ(found->at(key).id, version.id) << seed;
      EXPECT_EQ(found->at(key).deleted, version.deleted) << seed;
    }
  }
  EXPECT_GT(listed, 30);
}

TEST(RegistryReader, EndsWithARegistryThatIgnoresTheOffset) {
  PagedRegistry source{.ignores_offset = true};
  for (int32_t id = 1; id <= 50; ++id) source.versions[{"a", id}] = {id};
  source.versions[{":.other:a", 1}] = {1};
  EXPECT_EQ(source.list().value().size(), 50U);
  EXPECT_EQ(source.requests, 4);
}

ListedVersion record_version(int32_t id, const std::string& name, const std::string& uses = "") {
  Json record{{"type", "record"}, {"name", name}, {"fields", Json::array()}};
  Json document;
  if (!uses.empty()) {
    record["fields"].push_back({{"name", "f"}, {"type", uses}});
    document["references"].push_back({{"name", uses}, {"subject", uses}, {"version", 1}});
  }
  document["schema"] = json::print(record);
  return {id, false, json::print(document)};
}

TEST(ImportPlan, PutsReferencesFirstAndSkipsWhatCannotBeResolved) {
  const Listing listing = {{{"A", 1}, record_version(1, "A", "Z")},
                           {{"B", 1}, record_version(2, "B", "C")},
                           {{"C", 1}, record_version(3, "C", "B")},
                           {{"D", 1}, record_version(4, "D", "Gone")},
                           {{"E", 1}, {5, false, R"({"schema": "not Avro"})"}},
                           {{"Z", 1}, record_version(6, "Z")}};
  const ImportPlan plan = plan_versions(listing, {{"A", 1}, {"B", 1}, {"D", 1}, {"E", 1}});
  ASSERT_EQ(plan.entries.size(), 3U);
  EXPECT_EQ(plan.entries[0].subject() + plan.entries[1].subject() + plan.entries[2].subject(), "ZAE");
  EXPECT_EQ(plan.entries[1].schema().references(0).id(), 6);
  EXPECT_EQ(plan.entries[1].schema().problem(), "");
  EXPECT_EQ(plan.entries[2].schema().text(), "not Avro");
  EXPECT_NE(plan.entries[2].schema().problem(), "");
  EXPECT_EQ(plan.skipped.size(), 3U);
}

}  // namespace
}  // namespace strom::registry
