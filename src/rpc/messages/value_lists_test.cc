// Responses that are encoded in place have the bytes that protobuf writes.
#include "rpc/messages/value_lists.h"

#include <random>

#include <gtest/gtest.h>

#include "rpc/messages/prefix_lookup.h"
#include "rpc/messages/scan_kv.h"
#include "rpc/proto/kv.pb.h"
#include "rpc/proto/scan.pb.h"

namespace strom::rpc {
namespace {

// Many sizes are near those at which a length takes another byte.
size_t listed_value_size(std::mt19937& random) {
  if (random() % 2000 == 0) return (2 << 20) - random() % 8;
  if (random() % 20 == 0) return 16'384 - random() % 8;
  return random() % 2 == 0 ? 128 - random() % 6 : random() % 70;
}

TEST(ValueListWriter, WritesTheBytesOfProtobuf) {
  for (uint32_t seed = 0; seed < 200; ++seed) {
    std::mt19937 random(seed);
    proto::PrefixLookupResponse expected;
    auto* bucket = expected.add_buckets_resp();
    bucket->set_bucket_id(3);
    ValueListWriter writer;
    for (size_t lists = random() % 60; lists > 0; --lists) {
      writer.begin_list();
      auto* list = bucket->add_value_lists();
      for (size_t values = random() % 4; values > 0; --values) {
        list->add_values(std::string(listed_value_size(random), static_cast<char>(random())));
        writer.add(as_bytes(*list->values().rbegin()));
      }
    }
    const PrefixLookupResponse response{
        .buckets = {{.bucket = model::BucketId(3), .encoded_lists = std::move(writer).finish()}}};
    ASSERT_TRUE(to_string(response.encode().flatten().view()) == expected.SerializeAsString())
        << "seed " << seed;
  }
}

// The output queue would copy small parts again.
TEST(ValueListWriter, ShortListsShareLargeParts) {
  ValueListWriter writer;
  for (size_t list = 0; list < 1000; ++list) {
    writer.begin_list();
    for (size_t value = 0; value < list % 10; ++value) writer.add(Buffer(100));
  }
  EXPECT_LE(std::move(writer).finish().parts().size(), 10U);
}

TEST(ScanKvResponse, HasTheBytesOfProtobuf) {
  const auto encoded = [](const ScanKvResponse& response) {
    return to_string(response.encode().flatten().view());
  };
  proto::ScanKvResponse expected;
  expected.set_has_more_results(false);
  EXPECT_EQ(encoded({}), expected.SerializeAsString());

  expected.set_scanner_id("id");
  expected.set_has_more_results(true);
  expected.set_records(std::string(1000, 'r'));
  expected.set_log_offset(0);
  ScanKvResponse response{.scanner_id = "id",
                          .has_more_results = true,
                          .records = Slice::own(std::string(1000, 'r')),
                          .log_offset = model::Offset(0)};
  EXPECT_EQ(encoded(response), expected.SerializeAsString());

  expected.Clear();
  expected.set_error_code(static_cast<int32_t>(ErrorCode::kUnknownScannerId));
  expected.set_error_message("unknown");
  response.error = Error{ErrorCode::kUnknownScannerId, "unknown"};
  EXPECT_EQ(encoded(response), expected.SerializeAsString());
}

}  // namespace
}  // namespace strom::rpc
