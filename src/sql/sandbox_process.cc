#include "sql/sandbox_process.h"

#include <csignal>
#include <system_error>

#include <arrow/buffer.h>
#include <arrow/io/interfaces.h>
#include <arrow/ipc/reader.h>
#include <arrow/record_batch.h>
#include <poll.h>
#include <unistd.h>

#include "columnar/arrow_status.h"
#include "sql/query_errors.h"

namespace strom::sql {

namespace {

constexpr int kCancelPollMs = 50;
constexpr Millis kSandboxExitTime = 2 * serve::kWorkerWriteGrace;
constexpr const char* kOwnExecutable = "/proc/self/exe";
constexpr size_t kMaxErrorBytes = size_t{4} << 20;

class PipeStream final : public arrow::io::InputStream {
 public:
  PipeStream(int pipe, std::function<bool()> cancelled) : pipe_(pipe), cancelled_(std::move(cancelled)) {}

  arrow::Result<int64_t> Read(int64_t bytes, void* out) override {
    int64_t done = 0;
    while (done < bytes) {
      if (cancelled_()) return arrow::Status::Cancelled("cancelled");
      pollfd readable{pipe_, POLLIN, 0};
      if (poll(&readable, 1, kCancelPollMs) <= 0) continue;
      const ssize_t count = read(pipe_, static_cast<char*>(out) + done, static_cast<size_t>(bytes - done));
      if (count == 0) break;
      if (count < 0 && errno != EINTR && errno != EAGAIN)
        return arrow::Status::IOError(std::generic_category().message(errno));
      done += std::max<ssize_t>(count, 0);
    }
    position_ += done;
    return done;
  }
  arrow::Result<std::shared_ptr<arrow::Buffer>> Read(int64_t bytes) override {
    ARROW_ASSIGN_OR_RAISE(std::shared_ptr<arrow::ResizableBuffer> buffer,
                          arrow::AllocateResizableBuffer(bytes));
    ARROW_ASSIGN_OR_RAISE(const int64_t done, Read(bytes, buffer->mutable_data()));
    ARROW_RETURN_NOT_OK(buffer->Resize(done, false));
    return buffer;
  }
  arrow::Result<int64_t> Tell() const override { return position_; }
  arrow::Status Close() override { return arrow::Status::OK(); }
  bool closed() const override { return false; }

 private:
  int pipe_;
  std::function<bool()> cancelled_;
  int64_t position_ = 0;
};

std::string last_line_of(const process::Descriptor& file) {
  const size_t size = process::memory_file_size(file);
  std::string text = process::read_memory_file(file, size - std::min(size, kMaxErrorBytes), kMaxErrorBytes);
  while (text.ends_with('\n')) text.pop_back();
  return text.substr(text.rfind('\n') + 1);
}

process::ChildOptions sandbox_child(std::vector<std::string> command) {
  return {.command = std::move(command),
          .executable = kOwnExecutable,
          .input = process::Stream::kMemoryFile,
          .output = process::Stream::kPipe,
          .errors = process::Stream::kMemoryFile};
}

}  // namespace

SandboxProcess::SandboxProcess(process::Standby& standby, const serve::WorkerRequest& request,
                               std::function<bool()> cancelled)
    : standby_(standby),
      writes_(request.write && request.action != serve::WorkerRequest::Action::kDescribe),
      give_up_at_(std::chrono::steady_clock::now() + request.time_limit + kSandboxExitTime),
      cancelled_(std::move(cancelled)) {}

Result<std::unique_ptr<SandboxProcess>> SandboxProcess::start(process::Standby& standby,
                                                              serve::WorkerRequest request,
                                                              std::string_view parameters,
                                                              std::function<bool()> cancelled) {
  request.format = "arrow";
  request.parameter_bytes = std::ssize(parameters);
  std::string input = request.to_json();
  if (input.size() > serve::kMaxWorkerRequestBytes) {
    return make_error(kQueryInvalid, "the query takes {} bytes, more than the limit of {}", input.size(),
                      serve::kMaxWorkerRequestBytes);
  }
  input += parameters;
  std::unique_ptr<SandboxProcess> process(new SandboxProcess(standby, request, std::move(cancelled)));
  process->child_ = standby.take(kOwnExecutable, input);
  process->input_ = std::move(input);
  if (process->child_ == nullptr) STROM_TRY(process->start_child());
  return process;
}

Status SandboxProcess::start_child() {
  process::ChildOptions options = sandbox_child({"strom-lake", "query"});
  options.input_text = std::exchange(input_, {});
  auto child = process::Child::start(std::move(options));
  if (!child.ok())
    return make_error(kQueryFailed, "cannot start the query process: {}", child.error().message);
  child_ = *std::move(child);
  return {};
}

SandboxProcess::~SandboxProcess() {
  if (child_ != nullptr && writes_ && child_->running()) {
    ::kill(child_->pid(), SIGTERM);
    pollfd exited{child_->exit_descriptor(), POLLIN, 0};
    for (Millis waited{0}; waited < kSandboxExitTime && child_->running(); waited += Millis(kCancelPollMs))
      poll(&exited, 1, kCancelPollMs);
  }
  child_.reset();
  standby_.refill(sandbox_child({"strom-lake", "query", "--wait"}));
}

bool SandboxProcess::abandoned() const {
  return cancelled_() || std::chrono::steady_clock::now() > give_up_at_;
}

Status SandboxProcess::outcome() const {
  const process::Exit exit = child_->wait();
  if (exit.success()) return {};
  if (auto error = serve::parse_worker_error(last_line_of(child_->errors()))) return *std::move(error);
  return make_error(kQueryFailed, "the query process ended with {}{}", exit.to_string(),
                    writes_ ? "; some of the statement's changes may have been made" : "");
}

Error SandboxProcess::failure(const Error& reading) const {
  if (cancelled_()) return {kQueryInterrupted, "the query was cancelled"};
  if (abandoned()) return {kQueryInterrupted, "the query process did not respond within the time limit"};
  const Status ended = outcome();  // the child's own time limit bounds the wait
  return ended.ok() ? Error{kQueryFailed, reading.message} : ended.error();
}

Result<columnar::SchemaPtr> SandboxProcess::schema() {
  while (true) {
    auto reader = columnar::from_arrow(arrow::ipc::RecordBatchStreamReader::Open(
        std::make_shared<PipeStream>(child_->output().get(), [this] { return abandoned(); })));
    if (reader.ok()) {
      input_ = std::string();
      reader_ = *std::move(reader);
      return reader_->schema();
    }
    Error error = failure(reader.error());
    if (input_.empty() || child_->running() || !process::Standby::missed_request(*child_)) return error;
    STROM_TRY(start_child());
  }
}

Result<columnar::Batch> SandboxProcess::next() {
  auto batch = columnar::from_arrow(reader_->Next());
  if (!batch.ok()) return failure(batch.error());
  // A stream that was cut off between batches looks complete.
  if (*batch == nullptr) STROM_TRY(outcome());
  return batch;
}

}  // namespace strom::sql
