// What clients leave for a time: leases on snapshots, and where a producer's writing began.
#include <algorithm>

#include "coordinator/admission.h"
#include "coordinator/plan.h"
#include "coordinator/table_names.h"
#include "model/node_paths.h"

namespace strom::coordinator {

using metastore::Operation;
using model::NumbersKind;
namespace node_paths = model::node_paths;

namespace {

bool has_snapshot(const State& state, const TableBucket& bucket, int64_t id) {
  const auto place = state.find_bucket(bucket);
  return place &&
         std::ranges::any_of(place->bucket->snapshots, [&](const auto& one) { return one.id == id; });
}

}  // namespace

Plan plan_save_lease(const State& state, const SaveLease& event) {
  Plan plan;
  auto before = state.leases.find(event.id);
  for (const auto& [bucket, snapshot] : event.lease.snapshots) {
    if (has_snapshot(state, bucket, snapshot)) continue;
    plan.reply = with_table_name(make_error(ErrorCode::kKvSnapshotNotExist,
                                            "snapshot {} of bucket {} no longer exists", snapshot, bucket),
                                 bucket.table, state);
    return plan;
  }
  const std::string json = event.lease.node.to_json(NumbersKind::kLease);
  plan.reply = check_document_size(
      ErrorCode::kRecordTooLarge, fmt::format("the table list of lease {}", event.id), json.size(),
      before == state.leases.end() ? 0 : before->second.node.to_json(NumbersKind::kLease).size());
  if (!plan.reply.ok()) return plan;
  plan.writes.push_back(Operation::put(node_paths::kv_snapshot_lease(event.id), to_buffer(json)));
  plan.changes.push_back(PutLease{event.id, event.lease});
  if (before != state.leases.end() && before->second.node.files != event.lease.node.files)
    add_garbage(model::NumbersGarbage{NumbersKind::kLease, event.id}, plan);
  return plan;
}

Plan plan_drop_lease(const State& state, const DropLease& event, Timestamp now) {
  Plan plan;
  auto lease = state.leases.find(event.id);
  if (lease == state.leases.end() || (event.only_expired && lease->second.node.expires > now)) return plan;
  plan.writes.push_back(Operation::remove_tree(node_paths::kv_snapshot_lease(event.id)));
  plan.changes.push_back(EraseLease{event.id});
  add_garbage(model::NumbersGarbage{NumbersKind::kLease, event.id}, plan);
  return plan;
}

Plan plan_register_producer(const State& state, const RegisterProducer& event, Timestamp now) {
  Plan plan;
  const std::string json = event.node.to_json(NumbersKind::kProducer);
  plan.reply = check_document_size(ErrorCode::kRecordTooLarge,
                                   fmt::format("the table list of producer {}", event.id), json.size());
  if (!plan.reply.ok()) return plan;
  auto before = state.producers.find(event.id);
  if (before != state.producers.end()) {
    if (before->second.expires > now) return plan;
    add_garbage(model::NumbersGarbage{NumbersKind::kProducer, event.id}, plan);
  }
  plan.writes.push_back(Operation::put(node_paths::producer(event.id), to_buffer(json)));
  plan.changes.push_back(PutProducer{event.id, event.node});
  return plan;
}

Plan plan_drop_producer(const State& state, const DropProducer& event, Timestamp now) {
  Plan plan;
  auto producer = state.producers.find(event.id);
  if (producer == state.producers.end() || (event.only_expired && producer->second.expires > now))
    return plan;
  plan.writes.push_back(Operation::remove_tree(node_paths::producer(event.id)));
  plan.changes.push_back(EraseProducer{event.id});
  add_garbage(model::NumbersGarbage{NumbersKind::kProducer, event.id}, plan);
  return plan;
}

}  // namespace strom::coordinator
