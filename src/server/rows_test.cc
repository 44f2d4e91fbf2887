// Rows of primary-key tables: requests to a whole server on a simulated machine.
#include <gmock/gmock.h>

#include "format/kv_batch.h"
#include "rpc/messages/lookup.h"
#include "rpc/messages/put_kv.h"
#include "rpc/proto/scan.pb.h"
#include "server/apis_testing.h"

namespace strom::server {
namespace {

using rpc::ApiKey;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

class Rows : public ApisTest {
 protected:
  void SetUp() override {
    ApisTest::SetUp();
    auto schema = model::SchemaBuilder()
                      .column("id", model::DataType::integer())
                      .column("day", model::DataType::string())
                      .primary_key({"id"})
                      .build();
    const model::TableDescriptor descriptor{.schema = schema.value(),
                                            .distribution = model::Distribution{3, {"id"}},
                                            .properties = {{"table.log.format", "COMPACTED"}}};
    auto request = of_table<proto::CreateTableRequest>("t");
    request.set_table_json(descriptor.to_json());
    request.set_ignore_if_exists(false);
    send<ApiKey::kCreateTable>(request);
    table_ =
        model::TableId(send<ApiKey::kGetTableInfo>(of_table<proto::GetTableInfoRequest>("t")).table_id());
  }

  // COMPACTED, of an id below 128 and a day of one letter.
  static Slice key(char id) { return Slice::own(Buffer{static_cast<uint8_t>(id)}); }
  static std::string row(char id, char day) { return {0, id, 1, day}; }
  static Slice batch(const std::vector<std::string>& rows) {
    format::KvBatchBuilder builder({.schema = model::SchemaId(1)});
    for (const std::string& row : rows) builder.put(key(row[1]).view(), as_bytes(row));
    return Slice::own(std::move(builder).finish());
  }
  rpc::PutKvRequest put_request(int32_t bucket, const std::vector<std::string>& rows) const {
    rpc::PutKvRequest request{.acks = -1, .table = table_, .timeout = std::chrono::seconds(1)};
    request.buckets.push_back({.bucket = model::BucketId(bucket), .records = batch(rows)});
    return request;
  }
  rpc::LookupRequest lookup_request(int32_t bucket, const std::string& ids) const {
    rpc::LookupRequest request{.table = table_};
    request.buckets.push_back({.bucket = model::BucketId(bucket)});
    for (char id : ids) request.buckets[0].keys.push_back(key(id));
    return request;
  }
  rpc::PutKvResponse put(rpc::PutKvRequest request) {
    return ask_as<rpc::PutKvResponse>(ApiKey::kPutKv, std::move(request)).value();
  }
  // The rows without their schema; "-" where there is none.
  std::vector<std::string> lookup(rpc::LookupRequest request) {
    const auto response = ask_as<rpc::LookupResponse>(ApiKey::kLookup, std::move(request)).value();
    std::vector<std::string> rows;
    for (const auto& value : response.buckets.at(0).values)
      rows.push_back(value ? to_string(value->view().subspan(2)) : "-");
    return rows;
  }

  model::TableId table_;
};

// Buckets on several shards, and one that is none: each has its own outcome, in the order of the request.
TEST_F(Rows, BucketsHaveTheirOwnOutcome) {
  auto request = put_request(2, {row(1, 'a'), row(2, 'b')});
  for (int32_t bucket : {9, 0}) request.buckets.push_back(put_request(bucket, {row(3, 'c')}).buckets[0]);
  const auto response = put(request);
  ASSERT_EQ(response.buckets.size(), 3u);
  EXPECT_EQ(response.buckets[0].log_end_offset, model::Offset(2));
  EXPECT_EQ(response.buckets[0].pressure, std::nullopt);
  EXPECT_EQ(response.buckets[1].bucket, model::BucketId(9));
  EXPECT_EQ(response.buckets[1].error->code, ErrorCode::kUnknownTableOrBucket);
  EXPECT_EQ(response.buckets[2].log_end_offset, model::Offset(1));
  EXPECT_THAT(lookup(lookup_request(2, "\2\3\1")), ElementsAre(row(2, 'b'), "-", row(1, 'a')));
  EXPECT_THAT(lookup(lookup_request(0, "\3")), ElementsAre(row(3, 'c')));
}

// Keys without a row get one when the client asks for it, which needs the terms of a write.
TEST_F(Rows, LookupsInsert) {
  put(put_request(0, {row(1, 'a')}));
  auto request = lookup_request(0, "\1\2");
  request.insert_if_not_exists = true;
  EXPECT_THAT(ask_as<rpc::LookupResponse>(ApiKey::kLookup, request).error().message, HasSubstr("acks"));
  request.acks = -1;
  request.timeout = std::chrono::seconds(1);
  const std::string inserted{2, 2};  // the second column is null
  EXPECT_THAT(lookup(request), ElementsAre(row(1, 'a'), inserted));
  EXPECT_THAT(lookup(lookup_request(0, "\2")), ElementsAre(inserted));
}

TEST_F(Rows, OnlyTheHistoricalPartitionTakesAnOriginalPartition) {
  auto written = put_request(0, {row(1, 'a')});
  written.buckets[0].original_partition_name = "2024";
  auto asked = lookup_request(0, "\1");
  asked.buckets[0].original_partition_name = "2024";
  for (const Error& error :
       {ask_as<rpc::PutKvResponse>(ApiKey::kPutKv, written).value().buckets.at(0).error.value(),
        ask_as<rpc::LookupResponse>(ApiKey::kLookup, asked).value().buckets.at(0).error.value()}) {
    EXPECT_EQ(error.code, ErrorCode::kPartitionSpecInvalid);
    EXPECT_THAT(error.message, HasSubstr("2024"));
  }
}

// All rows in pages; the number of rows.
TEST_F(Rows, ScansAndCounts) {
  put(put_request(1, {row(1, 'a'), row(2, 'b'), row(3, 'c')}));
  proto::ScanKvRequest request;
  request.mutable_bucket_scan_req()->set_table_id(table_.value);
  request.mutable_bucket_scan_req()->set_bucket_id(1);
  request.set_call_seq_id(0);
  request.set_batch_size_bytes(1);
  auto page = send<ApiKey::kScanKv>(request);
  EXPECT_EQ(page.log_offset(), 3);
  request.clear_bucket_scan_req();
  request.set_scanner_id(page.scanner_id());
  std::vector<size_t> counts{format::parse_value_batch(as_bytes(page.records())).value().size()};
  while (page.has_more_results()) {
    request.set_call_seq_id(request.call_seq_id() + 1);
    page = send<ApiKey::kScanKv>(request);
    ASSERT_FALSE(page.has_error_code()) << page.error_message();
    counts.push_back(format::parse_value_batch(as_bytes(page.records())).value().size());
  }
  EXPECT_THAT(counts, ElementsAre(1, 1, 1));

  proto::GetTableStatsRequest stats;
  stats.set_table_id(table_.value);
  stats.add_buckets_req()->set_bucket_id(1);
  EXPECT_EQ(send<ApiKey::kGetTableStats>(stats).buckets_resp(0).row_count(), 3);
}

}  // namespace
}  // namespace strom::server
