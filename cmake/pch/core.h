// The headers of the lowest modules that most modules include and that rarely change.
#pragma once

#include "async/backoff.h"
#include "async/join.h"
#include "async/runtime.h"
#include "async/scope.h"
#include "async/turns.h"
#include "base/logging.h"
#include "base/metrics.h"
#include "base/options_value.h"
#include "format/key/key_encoder.h"
#include "format/kv_batch.h"
#include "format/log_batch.h"
#include "format/predicate.h"
#include "format/row/row_codec.h"
#include "format/row/value.h"
#include "fs/file_system.h"
#include "model/column_changes.h"
#include "model/endpoint.h"
#include "model/lake_snapshot.h"
#include "model/rebalance.h"
#include "model/server_registration.h"
#include "model/table_bucket.h"
#include "model/table_info.h"

// Nothing calls these functions. They instantiate the templates that many translation units use.
namespace strom::precompiled {

template <class T>
async::Task<Result<T>> use_task(async::Task<Result<T>> task, const T& other) {
  T value = STROM_CO_TRY(co_await std::move(task));
  value = other;
  co_return T(value);
}

inline async::Task<Status> use_core(async::Task<Status> task, const model::TableInfo& table) {
  (void)use_task({}, table);
  (void)use_task({}, std::string());
  (void)use_task({}, Buffer());
  (void)use_task({}, false);
  (void)use_task({}, int64_t{});
  STROM_CO_TRY(co_await std::move(task));
  co_return Status();
}

}  // namespace strom::precompiled
