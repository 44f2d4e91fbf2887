#include "rpc/fetch_requester.h"

#include <utility>

namespace strom::rpc {

void FetchRequester::want(model::TableId table, const FetchLogRequest::Bucket& bucket, bool again) {
  const model::TableBucket key{table, bucket.partition, bucket.bucket};
  const auto [wanted, is_new] = wanted_.try_emplace(key, bucket);
  if (!is_new && !again && wanted->second == bucket) return;
  wanted->second = bucket;
  changed_.insert(key);
  dropped_.erase(key);
}

void FetchRequester::drop(const model::TableBucket& bucket) {
  if (wanted_.erase(bucket) == 0) return;
  changed_.erase(bucket);
  if (is_open_ || in_flight_) dropped_.insert(bucket);
}

void FetchRequester::fill(FetchLogRequest& request) {
  // The session counts as open again only when the response confirms it.
  was_incremental_ = std::exchange(is_open_, false);
  in_flight_ = true;
  request.session = {.id = id_, .epoch = ++epoch_, .is_incremental = was_incremental_};
  request.tables.clear();
  const auto name = [&request](model::TableId table, const FetchLogRequest::Bucket& bucket) {
    if (request.tables.empty() || request.tables.back().table != table)
      request.tables.push_back({.table = table});
    request.tables.back().buckets.push_back(bucket);
  };
  if (was_incremental_) {
    for (const model::TableBucket& key : changed_) name(key.table, wanted_.at(key));
    request.session.forgotten.assign(dropped_.begin(), dropped_.end());
  } else {
    for (const auto& [key, bucket] : wanted_) name(key.table, bucket);
  }
  changed_.clear();
  dropped_.clear();
}

bool FetchRequester::accept(const FetchLogResponse& response) {
  const bool is_confirmed = response.session_epoch == epoch_;
  is_open_ = std::exchange(in_flight_, false) && is_confirmed;
  if (!is_confirmed) return !was_incremental_;
  // A bucket that the server's access check refused never entered the session.
  for (const auto& table : response.tables) {
    for (const auto& bucket : table.buckets) {
      const model::TableBucket key{table.table, bucket.partition, bucket.bucket};
      if (bucket.error && wanted_.contains(key)) changed_.insert(key);
    }
  }
  return true;
}

}  // namespace strom::rpc
