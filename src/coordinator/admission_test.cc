#include "coordinator/admission.h"

#include <gtest/gtest.h>

#include "model/stored_descriptor.h"

namespace strom::coordinator {
namespace {

model::TableDescriptor descriptor_with(model::DataType type) {
  return {.schema = model::SchemaBuilder().column("c", std::move(type)).build().value()};
}

Status check_altered(const model::TableDescriptor& table, const model::TableDescriptor& previous) {
  return check_table_limits({"db", "t"}, table, &previous, 1000);
}

TEST(Admission, OversizedDescriptorMayShrinkButNotGrow) {
  model::TableDescriptor stored = descriptor_with(model::DataType::integer());
  stored.comment = std::string(2 * kMaxDocumentBytes, 'c');
  stored.custom_properties.set("a", "12");
  model::TableDescriptor altered = stored;
  altered.custom_properties.set("a", "1");
  EXPECT_EQ(check_altered(altered, stored).code(), ErrorCode::kNone);
  altered.custom_properties.set("a", "123");
  EXPECT_EQ(check_altered(altered, stored).code(), ErrorCode::kInvalidTable);
}

TEST(Admission, StoredSchemaPastTheNestingLimitLoads) {
  model::DataType type = model::DataType::integer();
  for (int i = 0; i < 199; ++i) type = model::DataType::array(std::move(type));
  ASSERT_TRUE(model::DataType::parse_json(type.to_json()).ok());
  const model::TableDescriptor stored = descriptor_with(type);
  EXPECT_FALSE(model::TableDescriptor::parse_json(stored.to_json()).ok());
  EXPECT_TRUE(model::Schema::parse_json(stored.schema.to_json()).ok());
  EXPECT_TRUE(model::parse_stored_descriptor(stored.to_json()).ok());
}

TEST(Admission, StoredDatabasePastTheMemberLimitLoads) {
  std::string properties = R"("first":"")";
  for (int i = 0; i < 5000; ++i) properties += fmt::format(R"(,"{}":"")", i);
  const auto database = model::DatabaseRegistration::parse_json(fmt::format(
      R"({{"version":1,"custom_properties":{{{}}},"created_time":1,"modified_time":1}})", properties));
  ASSERT_TRUE(database.ok());
  EXPECT_EQ(database->descriptor.custom_properties.size(), 5001u);
}

TEST(Admission, ZnodeCharacterRanges) {
  for (const char* text : {" ~", "\u00a0", "\u07ff\u0800", "\ud7ff", "\uf900", "\uffef"})
    EXPECT_TRUE(has_only_znode_characters(text)) << text;
  for (const char* text : {"\x1f", "\x7f", "\xc2\x9f", "\xed\xa0\x80", "\uf8ff", "\ufff0", "\U00010000",
                           "\x80", "\xc1\x81", "\xe0\x9f\xbf", "\xc3", "\xc3("})
    EXPECT_FALSE(has_only_znode_characters(text)) << text;
}

}  // namespace
}  // namespace strom::coordinator
