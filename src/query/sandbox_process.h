// SandboxProcess: a child `strom-lake query` that streams one query's result as Arrow. Destroying it kills
// the child. One thread, except for running().
#pragma once

#include <functional>
#include <memory>

#include <arrow/type_fwd.h>
#include <sys/types.h>

#include "columnar/batch.h"
#include "query/sandbox_protocol.h"

namespace strom::query {

class SandboxProcess {
 public:
  // Starts this executable again. `cancelled` is polled while the calls below wait for the child.
  static Result<std::shared_ptr<SandboxProcess>> start(SandboxRequest request,
                                                       std::function<bool()> cancelled);
  SandboxProcess(const SandboxProcess&) = delete;
  ~SandboxProcess();

  bool running() const;

  // Waits until the query has its first rows. Errors have the codes of query_errors.h.
  Result<columnar::SchemaPtr> schema();
  // After schema(). Null at the end.
  Result<columnar::Batch> next();

 private:
  explicit SandboxProcess(std::function<bool()> cancelled) : cancelled_(std::move(cancelled)) {}
  Status spawn(int input, int output);
  // After the child's output has ended.
  Status outcome() const;
  Error failure(const Error& reading) const;

  std::function<bool()> cancelled_;
  pid_t pid_ = -1;
  int output_ = -1;
  int errors_ = -1;  // a memory file, so that the child never blocks on it
  std::shared_ptr<arrow::RecordBatchReader> reader_;
};

}  // namespace strom::query
