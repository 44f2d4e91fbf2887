// Only the registry's own answer makes an ID unknown. The HTTP client is a table of responses.
#include "registry/rest_source.h"

#include <gtest/gtest.h>

namespace strom::registry {
namespace {

using Responses = std::map<std::string, webclient::HttpResponse>;

Result<std::optional<SchemaText>> find_in(const Responses& responses) {
  const auto http = [&responses](const webclient::HttpRequest& request) -> Result<webclient::HttpResponse> {
    const auto found = responses.find(request.url.substr(std::string_view("http://localhost").size()));
    if (found == responses.end()) return Error{ErrorCode::kNetwork, "connection refused"};
    return found->second;
  };
  return open_rest_source({.url = "http://localhost/"}, http).value()->find(7);
}

constexpr const char* kNoSuchId = R"({"error_code": 40403})";

TEST(RestSource, TellsAnUnknownIdFromAnUnknownAnswer) {
  EXPECT_FALSE(find_in({{"/schemas/ids/7", {404, kNoSuchId}}}).value());
  EXPECT_FALSE(find_in({}).ok());
  const std::vector<webclient::HttpResponse> others = {
      {404, "<html>"},
      {404, R"({"error_code": 404})"},
      {500, kNoSuchId},
      {401, ""},
      {200, "<html>"},
      {200, "{}"},
      {200, R"({"schema": "x", "ruleSet": {"domainRules": [{}]}})"}};
  for (const webclient::HttpResponse& response : others)
    EXPECT_FALSE(find_in({{"/schemas/ids/7", response}}).ok()) << response.body;
}

TEST(RestSource, ReturnsReferencesBeforeTheirUsers) {
  const std::string last = "/subjects/b/versions/1?deleted=true";
  const std::string to_a = R"("references": [{"name": "a", "subject": "x/a", "version": 2}]})";
  Responses responses = {
      {"/schemas/ids/7", {200, R"({"schemaType": "JSON", "schema": "root", )" + to_a}},
      {"/subjects/x%2Fa/versions/2?deleted=true",
       {200, R"({"schema": "A", "references": [{"name": "b", "subject": "b", "version": 1}]})"}},
      {last, {200, R"({"schema": "B", )" + to_a}}};
  const SchemaText schema = *find_in(responses).value();
  EXPECT_EQ(schema.type, SchemaType::kJson);
  ASSERT_EQ(schema.references.size(), 2U);
  EXPECT_EQ(schema.references[0].text + schema.references[1].text + schema.text, "BAroot");
  responses[last] = {404, kNoSuchId};
  EXPECT_FALSE(find_in(responses).ok());
}

TEST(RestSource, RefusesAPasswordInTheUrlWithoutShowingIt) {
  const auto opened = open_rest_source({.url = "http://user:secret@localhost"}, nullptr);
  ASSERT_EQ(opened.code(), ErrorCode::kInvalidConfig);
  EXPECT_FALSE(opened.error().message.contains("secret"));
}

}  // namespace
}  // namespace strom::registry
