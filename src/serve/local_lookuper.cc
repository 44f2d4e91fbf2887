#include "serve/local_lookuper.h"

#include <array>

#include "rpc/messages/lookup.h"
#include "serve/key_query.h"

namespace strom::serve {

using async::Task;

namespace {

// The requests for one key: to its bucket, and perhaps to the one that other clients choose.
struct LocalRound {
  explicit LocalRound(async::EventLoop& loop) : answered(loop) {}

  std::array<std::optional<Result<Slice>>, 2> responses;
  size_t open = 0;
  async::WaitList answered;
};

Task<void> await_local_response(std::shared_ptr<LocalRound> round, size_t index,
                                Task<Result<Slice>> request) {
  round->responses[index] = co_await std::move(request);
  if (--round->open == 0) round->answered.notify_all();
}

// It has no message, because the caller only turns to the network.
Error not_local() { return {.code = ErrorCode::kNotLeaderOrFollower}; }

Result<std::optional<Slice>> stored_value_in(const Result<Slice>& body) {
  if (!body.ok()) return body.error();
  rpc::LookupResponse response = STROM_TRY(rpc::LookupResponse::decode(*body));
  if (response.buckets.size() != 1) return not_local();
  rpc::LookupResponse::Bucket& bucket = response.buckets.front();
  if (bucket.error) return *std::move(bucket.error);
  if (bucket.values.size() != 1) return not_local();
  return std::move(bucket.values.front());
}

}  // namespace

LocalLookuper::LocalLookuper(client::Connection& connection, async::TaskScope& scope,
                             const LocalServer& server, const model::TableInfo& table, client::TableKeys keys)
    : connection_(connection),
      scope_(scope),
      server_(server),
      table_(table),
      keys_(std::move(keys)),
      rows_(connection, table, table.schema.columns()) {}

Task<Result<client::Matches>> LocalLookuper::match(const format::RowValue& key, async::Deadline deadline) {
  deadline = connection_.attempt(deadline);
  model::PhysicalTablePath path{table_.path, std::nullopt};
  if (table_.is_partitioned()) path.partition = STROM_CO_TRY(keys_.partition(key));
  const auto placement = STROM_CO_TRY(co_await connection_.metadata().placement(std::move(path), deadline));
  if (placement->table != table_.table_id) co_return not_local();
  const int32_t count = placement->bucket_count();
  std::array<model::BucketId, 2> buckets{STROM_CO_TRY(keys_.bucket(key, count))};
  const std::optional<model::BucketId> other = STROM_CO_TRY(keys_.other_bucket(key, count));
  buckets[1] = other.value_or(buckets[0]);
  if (placement->leader(buckets[0]) != server_.id || placement->leader(buckets[1]) != server_.id)
    co_return not_local();

  const Slice encoded = Slice::own(STROM_CO_TRY(keys_.encode(key)));
  const auto round = std::make_shared<LocalRound>(connection_.loop());
  const size_t requests = other ? 2 : 1;
  round->open = requests;
  for (size_t i = 0; i < requests; ++i) {
    rpc::LookupRequest request{.table = table_.table_id, .buckets = {}};
    request.buckets.push_back({.partition = placement->partition,
                               .bucket = buckets[i],
                               .keys = {encoded},
                               .routing_bucket_count = count});
    auto sent =
        server_.look_up(connection_.loop(), placement->bucket(buckets[i]), request.encode().flatten());
    if (!scope_.spawn(await_local_response(round, i, std::move(sent)))) co_return not_local();
  }
  while (round->open > 0) {
    if (co_await round->answered.wait(deadline) != async::WaitResult::kReady) co_return not_local();
  }

  client::Matches matches;
  for (size_t i = 0; i < requests; ++i) {
    const std::optional<Slice> value = STROM_CO_TRY(stored_value_in(*round->responses[i]));
    if (!value) continue;
    const auto stored = STROM_CO_TRY(format::KvValue::parse(value->view()));
    if (stored.schema > table_.schema_id || value->size() > kMaxKeyRowBytes / 2) co_return not_local();
    if (!rows_.knows(stored.schema)) STROM_CO_TRY(co_await rows_.learn(stored.schema, deadline));
    matches.rows.push_back(STROM_CO_TRY(client::read_row(*rows_.mappings(), stored)).value());
  }
  matches.keys_without_rows = matches.rows.empty() ? 1 : 0;
  co_return matches;
}

}  // namespace strom::serve
