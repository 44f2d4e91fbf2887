// SandboxProcess: a child `strom-lake query` that streams one query's result as Arrow. Destroying it kills
// the child. One thread, except for running().
#pragma once

#include <functional>
#include <memory>

#include <arrow/type_fwd.h>

#include "columnar/batch.h"
#include "process/child.h"
#include "query/sandbox_protocol.h"

namespace strom::query {

class SandboxProcess {
 public:
  // Starts this executable again. `cancelled` is polled while the calls below wait for the child.
  static Result<std::shared_ptr<SandboxProcess>> start(SandboxRequest request,
                                                       std::function<bool()> cancelled);
  SandboxProcess(const SandboxProcess&) = delete;

  bool running() const;

  // Waits until the query has its first rows. Errors have the codes of query_errors.h.
  Result<columnar::SchemaPtr> schema();
  // After schema(). Null at the end.
  Result<columnar::Batch> next();

 private:
  SandboxProcess(std::unique_ptr<process::Child> child, std::function<bool()> cancelled)
      : child_(std::move(child)), cancelled_(std::move(cancelled)) {}
  // After the child's output has ended.
  Status outcome() const;
  Error failure(const Error& reading) const;

  std::unique_ptr<process::Child> child_;
  std::function<bool()> cancelled_;
  std::shared_ptr<arrow::RecordBatchReader> reader_;
};

}  // namespace strom::query
