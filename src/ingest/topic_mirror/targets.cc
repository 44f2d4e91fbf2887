#include "ingest/topic_mirror/targets.h"

#include "client/admin.h"
#include "client/promotion.h"

namespace strom::ingest::topic_mirror {

namespace {

constexpr Millis kNewTargetPoll{20};

async::Task<Status> request_target_change(Worker& worker, model::TargetChange::Action action,
                                          model::TablePath path, model::TableId id) {
  return client::change_mirror_target(worker.connection(),
                                      {worker.pipeline().name, worker.name(), action, std::move(path), id},
                                      worker.deadline());
}

}  // namespace

model::MirrorMark own_mark(const Worker& worker) { return {worker.pipeline().name, worker.pipeline().id}; }

Millis gate_time(const Worker& worker) {
  return std::chrono::duration_cast<Millis>(worker.loop().now() - async::Instant{});
}

PromotionGate make_gate(const Worker& worker, std::string table) {
  PromotionGate gate({.table = std::move(table),
                      .topic = worker.pipeline().reads_topics(),
                      .quiet = worker.options().get(option::kIngestPromoteQuietPeriod)});
  gate.follow(*worker.mirror_orders(), gate_time(worker));
  return gate;
}

async::Task<Result<std::optional<model::TableInfo>>> find_mirror_target(Worker& worker,
                                                                        model::TablePath path) {
  client::Admin admin(worker.connection());
  Result<model::TableInfo> found = co_await admin.table(std::move(path), worker.deadline());
  if (found.ok()) co_return std::optional(*std::move(found));
  if (found.code() != ErrorCode::kTableNotExist && found.code() != ErrorCode::kDatabaseNotExist)
    co_return found.error();
  co_return std::optional<model::TableInfo>();
}

async::Task<Result<model::TableInfo>> create_mirror_target(Worker& worker, model::TablePath path,
                                                           model::TableDescriptor descriptor) {
  client::Admin admin = worker.admin();
  descriptor.properties.set(model::kMirrorKey, own_mark(worker).to_string());
  STROM_CO_TRY(
      co_await admin.create_database(path.database, {}, client::IfExists::kIgnore, worker.deadline()));
  STROM_CO_TRY(
      co_await admin.create_table(path, std::move(descriptor), client::IfExists::kIgnore, worker.deadline()));
  // The server that responds may not have heard of the table yet.
  const async::Deadline deadline = worker.deadline();
  while (!worker.stopping() && !deadline.passed(worker.loop())) {
    auto table = STROM_CO_TRY(co_await find_mirror_target(worker, path));
    if (table) co_return *std::move(table);
    co_await worker.pause(kNewTargetPoll);
  }
  co_return make_error(ErrorCode::kRequestTimeOut, "timed out waiting for the new table {}", path);
}

async::Task<Status> claim_mirror_target(Worker& worker, model::TablePath path, model::TableId id) {
  return request_target_change(worker, model::TargetChange::Action::kClaim, std::move(path), id);
}

async::Task<Status> release_mirror_target(Worker& worker, model::TablePath path, model::TableId id) {
  return request_target_change(worker, model::TargetChange::Action::kRelease, std::move(path), id);
}

async::Task<Status> drop_mirror_target(Worker& worker, model::TablePath path, model::TableId id) {
  return request_target_change(worker, model::TargetChange::Action::kDrop, std::move(path), id);
}

}  // namespace strom::ingest::topic_mirror
