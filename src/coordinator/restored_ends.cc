#include "coordinator/restored_ends.h"

#include "async/join.h"
#include "coordinator/read_nodes.h"
#include "model/node_paths.h"
#include "model/server_registration.h"

namespace strom::coordinator {

using async::Task;
using metastore::Metastore;
using metastore::Operation;

namespace {

Task<Status> read_restored_end(Metastore& store, model::TableBucket bucket, RestoredEnds& ends) {
  const bool is_final = !STROM_CO_TRY(co_await store.get(pending_end_node(bucket))).has_value();
  const auto node = STROM_CO_TRY(co_await store.get(restored_end_node(bucket)));
  if (!node) co_return Status();
  const model::Offset end(STROM_CO_TRY(model::decode_counter(node->data)));
  ends[bucket] = {end, is_final};
  co_return Status();
}

// The store rejects the commit if the end is final or the bucket was dropped, and then nothing is left to do.
Task<Status> settle_restored_end(Metastore& store, model::TableBucket bucket, model::Offset local) {
  const auto node = STROM_CO_TRY(co_await store.get(restored_end_node(bucket)));
  if (!node) co_return Status();
  const int64_t remote = STROM_CO_TRY(model::decode_counter(node->data));
  std::vector<Operation> writes{
      Operation::remove(pending_end_node(bucket)),
      Operation::set(restored_end_node(bucket), model::encode_counter(std::max(remote, local.value)))};
  STROM_CO_TRY(co_await store.commit(std::move(writes)));
  co_return Status();
}

}  // namespace

std::string restored_end_node(const model::TableBucket& bucket) {
  return model::node_paths::bucket(bucket) + "/strom_restored_end";
}

std::string pending_end_node(const model::TableBucket& bucket) {
  return restored_end_node(bucket) + "/pending";
}

Task<Result<RestoredEnds>> read_restored_ends(Metastore& store, async::EventLoop& loop,
                                              std::vector<model::TableBucket> buckets) {
  RestoredEnds ends;
  const auto read = [&](model::TableBucket bucket) { return read_restored_end(store, bucket, ends); };
  for (Status& done : co_await async::for_each(loop, std::move(buckets), kNodesAtOnce, read))
    STROM_CO_TRY(std::move(done));
  co_return ends;
}

Task<Status> settle_restored_ends(Metastore& store, async::EventLoop& loop,
                                  std::vector<std::pair<model::TableBucket, model::Offset>> local) {
  const auto settle = [&](const auto& end) { return settle_restored_end(store, end.first, end.second); };
  for (Status& done : co_await async::for_each(loop, std::move(local), kNodesAtOnce, settle))
    STROM_CO_TRY(std::move(done));
  co_return Status();
}

}  // namespace strom::coordinator
