#include "http/schemas/checker.h"

#include "auth/crypto.h"
#include "base/logging.h"
#include "process/capture.h"
#include "process/executable.h"

namespace strom::http::schemas {

using async::Task;

namespace {

constexpr size_t kMaxCheckOutputBytes = 4 << 20;

}  // namespace

Task<Result<std::string>> Checker::run(std::string input, async::Deadline deadline) {
  const std::string key = auth::digest(auth::Hash::kSha256, input);
  Slots::Slot slot;
  if (!outputs_.contains(key)) slot = STROM_CO_TRY(co_await children_.take(deadline));
  if (const auto known = outputs_.find(key); known != outputs_.end()) co_return known->second;
  std::string output = STROM_CO_TRY(co_await run_child(std::move(input), deadline));
  output_bytes_ += output.size();
  if (output_bytes_ > kMaxCheckOutputBytes) {
    outputs_.clear();
    output_bytes_ = output.size();
  }
  outputs_[key] = output;
  co_return output;
}

Task<Result<std::string>> Checker::run_child(std::string input, async::Deadline deadline) {
  const std::string executable =
      STROM_CO_TRY(process::find_strom_lake(host_.options.get(option::kLakeExecutable)));
  process::Call call{.command = {executable, "check-schema"},
                     .request = std::move(input),
                     .limits = {kMaxCheckOutputBytes, deadline},
                     .low_priority = false};  // A producer waits for it.
  auto done = co_await process::capture(loop_, std::move(call));
  if (!done.ok()) co_return in_context(done.error(), "failed to check the schema");
  if (done->exit.success()) co_return std::move(done->output);
  log_warn("registry", "schema check failed end=\"{}\" stderr={:?}", done->exit.to_string(), done->errors);
  co_return make_error(
      ErrorCode::kUnknownServerError,
      "the process that checks the schema ended with {}; the schema may exceed its CPU or memory limit",
      done->exit.to_string());
}

}  // namespace strom::http::schemas
