#include "sql/write/lake_refill.h"

#include "admin/lake_worker.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

constexpr Millis kLakeRefillPoll{50};

async::Task<Status> await_lake_refill(client::Connection& connection, model::TablePath path,
                                      async::Deadline deadline) {
  client::LakeClient lake(connection);
  const model::Timestamp requested = STROM_CO_TRY(co_await lake.request_sync(path, deadline));
  const auto targets = STROM_CO_TRY(co_await lake.lag(path, deadline));
  while (co_await connection.pause(kLakeRefillPoll, deadline)) {
    const client::LakeStatus status = STROM_CO_TRY(co_await lake.status(path, deadline));
    bool lags = false;
    for (const auto& [bucket, log] : STROM_CO_TRY(co_await lake.lag(path, deadline)))
      lags = lags || (targets.contains(bucket) && log.lake_end < targets.at(bucket).high_watermark);
    if (!lags || status.tables.empty()) co_return Status();
    const client::LakeTableStatus& table = status.tables.front();
    if (table.state == model::TieringState::kFailed && table.error_time >= requested)
      co_return Error{kQueryFailed, table.error};
    if (const std::string missing = admin::missing_lake_worker(status, table); !missing.empty())
      co_return Error{kQueryFailed, missing};
    // A new coordinator has not seen the request.
    if (table.state == model::TieringState::kScheduled)
      STROM_CO_TRY(co_await lake.request_sync(path, deadline));
  }
  co_return Error{kQueryFailed, "timed out waiting for the tiering round"};
}

}  // namespace

void tier_new_rows(const WriteControl& control, const model::TablePath& path) {
  const scan::Source& source = control.source;
  const Status tiered =
      control.run([&](async::Deadline until) { return await_lake_refill(source.connection, path, until); });
  // A user without READ can request the round, but cannot follow it.
  if (tiered.ok() || tiered.code() == kQueryDenied || !source.warn) return;
  source.warn(
      fmt::format("the new rows of {0} are written, but other engines may not see them in the lake until "
                  "`strom lake sync {0}` succeeds: {1}",
                  path, tiered.error().message));
}

}  // namespace strom::sql
