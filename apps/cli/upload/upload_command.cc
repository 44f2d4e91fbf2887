#include "cli/upload/upload_command.h"

#include <csignal>
#include <mutex>
#include <thread>

#include <sys/prctl.h>

#include "async/thread_worker.h"
#include "base/logging.h"
#include "base/quantity.h"
#include "cli/output/row_sink.h"
#include "cli/stop_signals.h"
#include "cli/upload/upload_job.h"
#include "json/json.h"
#include "process/child.h"
#include "process/own_memory.h"

namespace strom::app {

namespace {

constexpr size_t kMaxUploadJobBytes = 1 << 20;
constexpr Millis kUploadWatchInterval{20};

// Only the first caller gets to write.
[[noreturn]] void end_upload(const UploadJson& body) {
  static std::mutex first;
  first.lock();
  _exit(write_out(stdout, json::print(body)).ok() ? 0 : 1);
}

// A small compressed file can expand to any size.
[[noreturn]] void limit_upload_memory(const UploadJob& job) {
  while (process::anonymous_bytes() <= job.memory_bytes) std::this_thread::sleep_for(kUploadWatchInterval);
  end_upload(upload_error(
      413,
      fmt::format("reading the upload needs more than {} of memory; use smaller rows or row groups, or the "
                  "command line{}",
                  format_memory_size(job.memory_bytes),
                  job.table.empty() ? "" : ". Some rows may have been written")));
}

UploadJson invalid_upload_job(const Error& error) {
  return upload_error(error.code == ErrorCode::kInvalidConfig ? 400 : 500, error.message);
}

[[noreturn]] void run_upload_command() {
  // An interrupted loader would send its unfinished batches, which a retry could not reproduce.
  block_stop_signals();
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  set_log_level(LogLevel::kError);
  // This leaves the input unread for strom-lake.
  const auto job = UploadJob::parse(
      process::read_memory_file(process::Descriptor(::dup(STDIN_FILENO)), 0, kMaxUploadJobBytes));
  if (!job.ok()) end_upload(invalid_upload_job(job.error()));
  if (::getppid() != job->parent) _exit(1);
  async::ThreadWorker watchdog(1, "limits");
  watchdog.submit([&] { limit_upload_memory(*job); });
  end_upload(job->action == "preview" ? preview_upload(*job) : write_upload(*job));
}

}  // namespace

std::optional<std::string> run_embedded_upload(const admin::EmbeddedUpload& upload) {
  auto job = UploadJob::parse(upload.job);
  if (!job.ok()) return json::print(invalid_upload_job(job.error()));
  job->embedded = &upload;
  job->file.file = fmt::format("/proc/self/fd/{}", upload.descriptor);
  const UploadJson body = write_upload(*std::move(job));
  if (body.is_null()) return std::nullopt;
  return json::print(body);
}

Command add_upload_command(CLI::App& app) {
  app.add_subcommand("http-upload", "Load or preview one file for the HTTP API.")->group("");
  return []() -> int { run_upload_command(); };
}

}  // namespace strom::app
