// SandboxProcess: a child `strom-lake query` that streams one query's result as Arrow. Destroying it ends
// the child. One thread at a time.
#pragma once

#include <functional>
#include <memory>

#include <arrow/type_fwd.h>

#include "columnar/batch.h"
#include "process/standby.h"
#include "serve/workers/request.h"

namespace strom::sql {

class SandboxProcess {
 public:
  // Takes a process from `standby`, or starts this executable again. `parameters` is an Arrow IPC stream, or
  // empty. `cancelled` is polled while the calls below wait for the child.
  static Result<std::unique_ptr<SandboxProcess>> start(process::Standby& standby,
                                                       serve::WorkerRequest request,
                                                       std::string_view parameters,
                                                       std::function<bool()> cancelled);
  SandboxProcess(const SandboxProcess&) = delete;
  // Gives a running write time to stop, and has `standby` start a process for a later query.
  ~SandboxProcess();

  // Waits until the query has its first rows. Errors have the codes of query_errors.h.
  Result<columnar::SchemaPtr> schema();
  // After schema(). Null at the end.
  Result<columnar::Batch> next();

 private:
  SandboxProcess(process::Standby& standby, const serve::WorkerRequest& request,
                 std::function<bool()> cancelled);
  Status start_child();
  bool abandoned() const;
  // After the child's output has ended.
  Status outcome() const;
  Error failure(const Error& reading) const;

  process::Standby& standby_;
  const bool writes_;
  const std::chrono::steady_clock::time_point give_up_at_;  // The child has missed its own time limit then.
  const std::function<bool()> cancelled_;
  std::string input_;  // It is kept while a waiting process may still miss it.
  std::unique_ptr<process::Child> child_;
  std::shared_ptr<arrow::RecordBatchReader> reader_;
};

}  // namespace strom::sql
