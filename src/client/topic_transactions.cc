#include "client/topic_transactions.h"

#include "client/ask_leaders.h"
#include "client/call.h"
#include "rpc/proto/scan.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;

namespace {

// An older server ignores the flag, and has no transactions.
Task<Result<std::vector<BucketNumber>>> ask_bucket_transactions(Channel channel, model::TableId table,
                                                                std::vector<model::BucketId> buckets,
                                                                TopicTransactions& found, Deadline deadline) {
  proto::GetTableStatsRequest request;
  request.set_transactions(true);
  request.set_table_id(table.value);
  for (const model::BucketId bucket : buckets) request.add_buckets_req()->set_bucket_id(bucket.value);
  const auto response =
      STROM_CO_TRY(co_await rpc::call<rpc::ApiKey::kGetTableStats>(*channel, std::move(request), deadline));
  std::vector<BucketNumber> outcomes;
  for (const auto& entry : response.buckets_resp()) {
    outcomes.push_back({model::BucketId(entry.bucket_id()), std::nullopt});
    BucketNumber& outcome = outcomes.back();
    if (entry.has_error_code()) outcome.error = Error{ErrorCode(entry.error_code()), entry.error_message()};
    if (!entry.has_transactions()) continue;
    BucketTransactions& bucket = found[outcome.bucket];
    bucket = {.compacted_end = model::Offset(entry.compacted_end_offset())};
    if (entry.has_open_since_ms()) bucket.open_since = model::Timestamp(entry.open_since_ms());
  }
  co_return outcomes;
}

}  // namespace

Task<Result<TopicTransactions>> topic_transactions(Connection& connection, model::TablePath topic,
                                                   Deadline deadline) {
  TopicTransactions found;
  const AskBuckets ask = [&found](Channel channel, const std::shared_ptr<const Placement>& placement,
                                  std::vector<model::BucketId> buckets, Deadline until) {
    return ask_bucket_transactions(std::move(channel), placement->table, std::move(buckets), found, until);
  };
  const model::PhysicalTablePath path{std::move(topic), std::nullopt};
  STROM_CO_TRY(co_await ask_leaders(connection, path, ask, deadline));
  co_return found;
}

}  // namespace strom::client
