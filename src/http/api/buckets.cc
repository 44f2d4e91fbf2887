// GET /api/v1/tables/{database}/{table}/buckets
#include "http/api/bucket_status.h"
#include "http/api/routes.h"

namespace strom::http {

namespace {

int64_t bucket_bytes(const BucketStatus& bucket) {
  return bucket.leader_status().local_log_bytes() + bucket.leader_status().kv_bytes();
}

struct BucketTotals {
  int64_t buckets = 0;
  int64_t leaderless = 0;
  int64_t under_replicated = 0;
  int64_t unknown = 0;
  int64_t bytes = 0;
  int64_t max_bytes = 0;
  int64_t rows = 0;
  bool is_counted = true;  // A topic with transactions is not.

  void add(const BucketStatus& bucket) {
    ++buckets;
    leaderless += bucket_state(bucket) == "leaderless" ? 1 : 0;
    under_replicated += bucket_state(bucket) == "under_replicated" ? 1 : 0;
    unknown += bucket.has_leader_status() ? 0 : 1;
    bytes += bucket_bytes(bucket);
    max_bytes = std::max(max_bytes, bucket_bytes(bucket));
    rows += bucket.leader_status().rows();
    is_counted = is_counted && !bucket.leader_status().has_transactions();
  }

  // Relative to the mean size.
  Json skew(int64_t size) const {
    if (bytes == 0) return nullptr;
    return static_cast<double>(size) * static_cast<double>(buckets - unknown) / static_cast<double>(bytes);
  }
};

Json bucket_json(const BucketStatus& bucket, const BucketTotals& totals) {
  const bool known = bucket.has_leader_status();
  const proto::PbReplicaStatus& leader = bucket.leader_status();
  Json json = placement_json(bucket);
  json["standby_replicas"] = number_array(bucket.standby_replicas());
  json["start_offset"] = json_if(known, std::to_string(first_offset(leader)));
  json["high_watermark"] = json_if(known, std::to_string(leader.high_watermark()));
  json["end_offset"] = json_if(known, std::to_string(leader.log_end_offset()));
  json["rows"] = json_if(leader.has_rows(), std::to_string(leader.rows()));
  json["size_bytes"] = json_if(known, bucket_bytes(bucket));
  json["remote_bytes"] = json_if(known, leader.remote_log_bytes());
  json["skew"] = known ? totals.skew(bucket_bytes(bucket)) : Json();
  return json;
}

}  // namespace

ApiTask list_buckets(ApiCall& call) {
  const Page page = STROM_CO_TRY(call.page());
  const auto server = STROM_CO_TRY(call.integer("server", 0));
  const bool unhealthy = STROM_CO_TRY(call.choice("state", {"all", "unhealthy"})) == "unhealthy";
  const std::string_view sort = STROM_CO_TRY(call.choice("sort", {"bucket", "size", "rows"}));
  const model::TablePath path = STROM_CO_TRY(call.table_path());
  const auto buckets = STROM_CO_TRY(co_await read_buckets(call, path, call.text("partition")));

  BucketTotals totals;
  std::vector<const BucketStatus*> matches;
  for (const BucketStatus& bucket : buckets) {
    totals.add(bucket);
    if (unhealthy && bucket_state(bucket) == "ok") continue;
    if (server && std::ranges::count(bucket.replicas(), *server) == 0) continue;
    matches.push_back(&bucket);
  }
  if (sort != "bucket") {
    std::ranges::sort(matches, {}, [by_size = sort == "size"](const BucketStatus* bucket) {
      const int64_t amount = by_size ? bucket_bytes(*bucket) : bucket->leader_status().rows();
      return std::tuple(!bucket->has_leader_status(), -amount, bucket);  // ties stay in order
    });
  }

  Json body = page.describe(matches.size());
  body["summary"] = {{"buckets", totals.buckets},
                     {"leaderless", totals.leaderless},
                     {"under_replicated", totals.under_replicated},
                     {"unknown", totals.unknown},
                     {"size_bytes", totals.bytes},
                     {"max_size_bytes", totals.max_bytes},
                     {"rows", json_if(totals.is_counted, std::to_string(totals.rows))},
                     {"skew", totals.skew(totals.max_bytes)}};
  Json& list = body["buckets"] = Json::array();
  for (const BucketStatus* bucket : page.of(matches)) list.push_back(bucket_json(*bucket, totals));
  body["missing"] = call.missing;
  co_return body;
}

}  // namespace strom::http
