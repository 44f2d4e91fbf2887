#include "backup_copy/checkpoint.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "backup_copy/vault.h"

namespace strom::backup_copy {
namespace {

Checkpoint sample_checkpoint() {
  Checkpoint checkpoint;
  checkpoint.cluster = "c";
  checkpoint.time = model::Timestamp(20);
  checkpoint.recovery_point = model::Timestamp(10);
  checkpoint.roots = {"/r \xff%", "/r \xff%/inner"};
  checkpoint.nodes = {{"/a", "1"}, {"/strom/copy_of", "2"}};
  const File file{"/r \xff%/log/x", "files/a/0", {3, 0xfffffffe}, -1};
  checkpoint.tables = {{{"db", "u"}, model::TableId(9), {}, std::nullopt},
                       {{"db", "t"},
                        model::TableId(10),
                        {file},
                        LakeCopy{model::LakeFormat::kIceberg, "", -5, "\x80{", {file}}}};
  return checkpoint;
}

TEST(CheckpointTest, KeepsEveryByteOfItsPaths) {
  const Checkpoint checkpoint = sample_checkpoint();
  EXPECT_TRUE(Checkpoint::parse(checkpoint.encode()).value() == checkpoint);
  EXPECT_EQ(checkpoint.relative_path("/r \xff%/inner/kv/x").value_or(""), "kv/x");
  EXPECT_EQ(checkpoint.relative_path("/r \xff%/innermost").value_or(""), "innermost");
  EXPECT_FALSE(checkpoint.relative_path("/r \xff%2/x").has_value());
}

TEST(CheckpointTest, RefusesEveryFlippedBitAndEveryTruncation) {
  const Buffer bytes = sample_checkpoint().encode();
  for (size_t i = 0; i < bytes.size(); ++i) {
    Buffer flipped = bytes;
    flipped[i] ^= static_cast<uint8_t>(1U << (i % 8));
    EXPECT_EQ(Checkpoint::parse(flipped).code(), ErrorCode::kCorruptRecord);
    EXPECT_EQ(Checkpoint::parse(ByteView(bytes).first(i)).code(), ErrorCode::kCorruptRecord);
  }
}

TEST(CheckpointTest, RefusesPathsThatLeaveTheirDirectories) {
  for (const File& file :
       {File{"/r \xff%/../etc", "files/a/0", {}, 0}, File{"/elsewhere/x", "files/a/0", {}, 0},
        File{"/r \xff%/x", "files/../../x", {}, 0}, File{"/r \xff%/x", "/etc/x", {}, 0},
        File{"/r \xff%/x", "files/./0", {}, 0}, File{"/r \xff%/x", "files//0", {}, 0},
        File{"/r \xff%/x", "files/a/b/0", {}, 0}}) {
    Checkpoint checkpoint = sample_checkpoint();
    checkpoint.tables[0].files = {file};
    EXPECT_EQ(Checkpoint::parse(checkpoint.encode()).code(), ErrorCode::kCorruptRecord) << file.object;
  }
}

TEST(CheckpointTest, TellsALaterFormatFromCorruption) {
  EXPECT_EQ(Checkpoint::parse(encode_archive({{"/strom/copy", R"({"version":2})"}})).code(),
            ErrorCode::kUnsupportedVersion);
  EXPECT_EQ(Checkpoint::parse(encode_archive({{"/a", ""}})).code(), ErrorCode::kCorruptRecord);
}

TEST(AddressTest, TakesAConfigurationFileOnlyForS3AndPrintsNoQuery) {
  const Address address = Address::parse("s3://vault/p?config=/etc/v.yaml");
  EXPECT_EQ(address.directory, "s3://vault/p");
  EXPECT_EQ(address.config_file, "/etc/v.yaml");
  EXPECT_TRUE(address.validate().ok());
  for (const char* text : {"", "/d?config=f", "hdfs://h/d", "s3://", "s3://vault/p?secret=sesame"}) {
    const Status valid = Address::parse(text).validate();
    ASSERT_EQ(valid.code(), ErrorCode::kInvalidConfig) << text;
    EXPECT_THAT(valid.error().message, ::testing::Not(::testing::HasSubstr("sesame")));
  }
}

}  // namespace
}  // namespace strom::backup_copy
