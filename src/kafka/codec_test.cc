// The codec against bytes written out by hand, and against its own output in every version of each message.
#include "kafka/codec.h"

#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kafka/frame.h"
#include "kafka/messages/api_versions.h"
#include "kafka/messages/describe_topic_partitions.h"
#include "kafka/messages/fetch.h"
#include "kafka/messages/init_producer_id.h"
#include "kafka/messages/list_offsets.h"
#include "kafka/messages/metadata.h"
#include "kafka/messages/offset_for_leader_epoch.h"
#include "kafka/messages/produce.h"
#include "kafka/topic_id.h"

namespace strom::kafka {
namespace {

using ::testing::HasSubstr;

Slice hex_slice(std::string digits) {
  std::erase(digits, ' ');
  return Slice::own(from_hex(digits));
}

template <class Message>
Slice message_bytes(ApiKey key, int16_t version, Message message) {
  Codec codec(Buffer(), version, api_of(key).is_flexible(version));
  codec(message);
  return Slice::own(std::move(codec.output()));
}

TEST(KafkaCodec, WritesClassicAndFlexibleRequests) {
  const MetadataRequest request{.topics = {{{.name = "ab"}}}, .allow_creation = false};
  const auto frame = [&](int16_t version) {
    return to_hex(encode_request({ApiKey::kMetadata, version, 7, "c"}, request).view());
  };
  EXPECT_EQ(frame(4), to_hex(hex_slice("00000014 0003 0004 00000007 0001 63 00000001 0002 6162 00").view()));
  EXPECT_EQ(frame(9),
            to_hex(hex_slice("00000015 0003 0009 00000007 0001 63 00 02 03 6162 00 00 00 00 00").view()));
}

TEST(KafkaCodec, ApiVersionsResponsesKeepTheClassicHeader) {
  const ApiVersionsResponse response{.apis = {{18, 0, 3}}};
  EXPECT_EQ(to_hex(encode_response({ApiKey::kApiVersions, 3, 1}, response).view()),
            to_hex(hex_slice("00000013 00000001 0000 02 0012 0000 0003 00 00000000 00").view()));
  EXPECT_EQ(to_hex(encode_response({ApiKey::kInitProducerId, 2, 1}, InitProducerIdResponse{}).view()),
            to_hex(hex_slice("00000016 00000001 00 00000000 0000 ffffffffffffffff ffff 00").view()));
}

TEST(KafkaCodec, SkipsTaggedFieldsAndReadsNulls) {
  RequestHeader header;
  const Slice message =
      read_request_header(header, hex_slice("0016 0002 00000009 ffff 01 05 02 aabb  00 0000002a 01 00 01 cc"))
          .value();
  EXPECT_EQ(header.correlation_id, 9);
  EXPECT_EQ(header.client_id, "");
  const auto request = decode<InitProducerIdRequest>(header.key, header.version, message).value();
  EXPECT_EQ(request.transactional_id, std::nullopt);
  EXPECT_EQ(request.transaction_timeout_ms, 42);
  EXPECT_EQ(decode<MetadataRequest>(ApiKey::kMetadata, 1, hex_slice("ffffffff"))->topics, std::nullopt);
}

struct TaggedPoint {
  uint16_t port = 0;
  std::optional<double> rate = std::nullopt;
  void fields(Codec& c) {
    c(port);
    c.tagged(1, rate);
  }
};
struct TaggedMessage {
  std::optional<TaggedPoint> nullable = std::nullopt;
  std::optional<TaggedPoint> first = std::nullopt;
  std::optional<std::string> second = std::nullopt;
  void fields(Codec& c) {
    c(nullable);
    c.tagged(0, first);
    c.tagged(2, second);
  }
};

TEST(KafkaCodec, ReadsAndWritesTaggedFieldsAndNullableStructs) {
  const auto written = [](TaggedMessage message) {
    return to_hex(message_bytes(ApiKey::kMetadata, 9, std::move(message)).view());
  };
  const auto read = [](const std::string& digits) {
    return decode<TaggedMessage>(ApiKey::kMetadata, 9, hex_slice(digits));
  };
  const std::string all = "01 ffff 00  02  00 0d 0001 01 01 08 3ff8000000000000  02 02 02 61";
  EXPECT_EQ(written({}), "ff00");
  EXPECT_EQ(written({TaggedPoint{65535}, TaggedPoint{1, 1.5}, "a"}), to_hex(hex_slice(all).view()));
  EXPECT_EQ(written(read(all).value()), to_hex(hex_slice(all).view()));
  EXPECT_EQ(written(read("ff 03  01 01 aa  02 02 02 61  07 00").value()), written({.second = "a"}));
  const TaggedMessage large{.second = std::string(300, 'x')};
  EXPECT_EQ(read(written(large))->second, large.second);
  EXPECT_THAT(read("ff 01 02 03 02 61 00").error().message, HasSubstr("stated size"));
}

TEST(KafkaTopicId, NamesOneTableOfOneCluster) {
  const Uuid id = topic_id("a", model::TableId(7));
  EXPECT_EQ(table_of_topic_id("a", id), model::TableId(7));
  EXPECT_EQ(table_of_topic_id("b", id), std::nullopt);
  EXPECT_EQ(table_of_topic_id("a", kNoTopicId), std::nullopt);
  EXPECT_NE(topic_id("", model::TableId(0)), kNoTopicId);
  EXPECT_EQ(to_hex(id), "6f63dc4c8601ec8c0000000000000007");
}

TEST(KafkaCodec, RefusesLengthsThatTheMessageCannotHold) {
  const auto reason = [](int16_t version, const std::string& digits) {
    return decode<MetadataRequest>(ApiKey::kMetadata, version, hex_slice(digits)).error().message;
  };
  EXPECT_THAT(reason(1, "7fffffff"), HasSubstr("exceeds the message"));
  EXPECT_THAT(reason(1, "fffffffe"), HasSubstr("negative"));
  EXPECT_THAT(reason(9, "ffffffff7f"), HasSubstr("32 bits"));
  EXPECT_THAT(reason(9, "01 00 00 00 01 00 ffffffff0f"), HasSubstr("truncated"));
  EXPECT_THAT(reason(9, "02 818002" + std::string(2 * 32768, '6')), HasSubstr("32767"));
  EXPECT_THAT(reason(1, "000186a1" + std::string(4 * 100'001, '0')), HasSubstr("100000 elements"));
  EXPECT_THAT(
      decode<ProduceRequest>(ApiKey::kProduce, 3, hex_slice("ffff 0001 00000000 ffffffff")).error().message,
      HasSubstr("null"));
}

TEST(KafkaCodec, LeavesGapsForExternalRecords) {
  FetchResponse response{.topics = {{"t", {{.records = {.external = 300}}, {}}}}};
  const RequestHeader header{ApiKey::kFetch, 12, 1};
  Codec codec = begin_response(header);
  codec(response);
  ASSERT_EQ(codec.gaps().size(), 1u);
  const Slice fields = finish_frame(codec, 300);
  Buffer frame(fields.view().begin(), fields.view().end());
  frame.insert(frame.begin() + static_cast<ptrdiff_t>(codec.gaps()[0]), 300, 'r');
  const auto read =
      decode<FetchResponse>(header.key, 12, response_message(header, Slice::own(std::move(frame))).value());
  EXPECT_EQ(strom::to_string(read->topics[0].partitions[0].records.bytes.view()), std::string(300, 'r'));
  EXPECT_TRUE(read->topics[0].partitions[1].records.bytes.empty());
}

// Each version reads back to the same bytes, no prefix is a message, and mutations end in a value or an
// error.
template <class Message>
void check_all_versions(ApiKey key, const Message& message) {
  std::mt19937_64 random(1);
  for (int16_t version = api_of(key).min_version; version <= api_of(key).max_version; ++version) {
    SCOPED_TRACE(fmt::format("{} version {}", api_of(key).name, version));
    const Slice bytes = message_bytes(key, version, message);
    const auto read = decode<Message>(key, version, bytes);
    ASSERT_TRUE(read.ok()) << read.error().message;
    EXPECT_EQ(to_hex(message_bytes(key, version, *read).view()), to_hex(bytes.view()));
    for (size_t size = 0; size < bytes.size(); ++size) {
      EXPECT_EQ(decode<Message>(key, version, bytes.sub(0, size)).code(), embed(Code::kInvalidRequest))
          << size;
      const Slice mutated = Slice::copy(bytes.view());
      mutated.writable()[size] = static_cast<uint8_t>(random());
      const auto other = decode<Message>(key, version, mutated);
      EXPECT_TRUE(!other.ok() || decode<Message>(key, version, message_bytes(key, version, *other)).ok());
    }
  }
}

TEST(KafkaCodec, MessagesRoundTripInAllVersions) {
  const Records records{hex_slice("010203")};
  check_all_versions(ApiKey::kApiVersions, ApiVersionsRequest{"client", "1.0"});
  check_all_versions(ApiKey::kMetadata, MetadataRequest{.topics = {{{.name = "a"}, {.name = "b"}}}});
  check_all_versions(
      ApiKey::kMetadata,
      MetadataResponse{.brokers = {{1, "h", 9092, "r"}},
                       .cluster_id = "c",
                       .topics = {{.name = "t", .partitions = {{.replicas = {1, 2}, .isr = {1}}}}}});
  check_all_versions(ApiKey::kProduce,
                     ProduceRequest{.transactional_id = "x", .topics = {{"t", {{0, records}, {1}}}}});
  check_all_versions(ApiKey::kProduce,
                     ProduceResponse{{{"t", {{.error = Code::kInvalidRecord, .message = "m"}}}}});
  check_all_versions(ApiKey::kFetch,
                     FetchRequest{.topics = {{"t", {{.offset = 5}}}}, .forgotten = {{"u", {3}}}});
  check_all_versions(
      ApiKey::kFetch,
      FetchResponse{.topics = {{"t",
                                {{.aborted = std::vector{FetchResponse::AbortedTransaction{1, 2}},
                                  .records = records,
                                  .current_leader = FetchResponse::Leader{3, 4}}}}}});
  check_all_versions(ApiKey::kListOffsets, ListOffsetsRequest{.topics = {{"t", {{.index = 2}}}}});
  check_all_versions(ApiKey::kListOffsets, ListOffsetsResponse{.topics = {{"t", {{.offset = 9}}}}});
  check_all_versions(ApiKey::kOffsetForLeaderEpoch,
                     OffsetForLeaderEpochRequest{.topics = {{"t", {{.index = 2}}}}});
  check_all_versions(ApiKey::kDescribeTopicPartitions,
                     DescribeTopicPartitionsRequest{.cursor = PartitionCursor{"t", 3}});
  check_all_versions(ApiKey::kInitProducerId, InitProducerIdRequest{.producer_id = 4});
}

// Consumers reset their position on OFFSET_OUT_OF_RANGE, and producers drop a batch on a code that is final.
TEST(KafkaErrors, TemporaryConditionsStayRetriable) {
  using enum Code;
  for (int32_t number = -1; number < 100; ++number) {
    const auto code = static_cast<ErrorCode>(number);
    EXPECT_EQ(code_of(code) == kOffsetOutOfRange, code == ErrorCode::kLogOffsetOutOfRange);
    if (!is_retriable(code)) continue;
    EXPECT_THAT(code_of(code), ::testing::AnyOf(kCorruptMessage, kUnknownTopicOrPartition,
                                                kNotLeaderOrFollower, kRequestTimedOut, kNotEnoughReplicas,
                                                kNotEnoughReplicasAfterAppend, kStorageError));
  }
  EXPECT_EQ(code_of(error(kUnknownServerError, "")), kUnknownServerError);
  EXPECT_EQ(code_of(error(kInvalidRecord, "")), kInvalidRecord);
}

}  // namespace
}  // namespace strom::kafka
