#include "query/sandbox_process.h"

#include <array>
#include <csignal>
#include <system_error>

#include <arrow/buffer.h>
#include <arrow/io/interfaces.h>
#include <arrow/ipc/reader.h>
#include <arrow/record_batch.h>
#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "columnar/arrow_status.h"
#include "query/query_errors.h"

namespace strom::query {

namespace {

constexpr int kCancelPollMs = 50;
constexpr off_t kMaxErrorBytes = off_t{4} << 20;

Error cannot_start(int code) {
  return make_error(kQueryFailed, "cannot start the query process: {}",
                    std::generic_category().message(code));
}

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
      if (count < 0 && errno != EINTR) return arrow::Status::IOError(std::generic_category().message(errno));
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

// The child is not reaped, so that its ID stays reserved until the destructor.
siginfo_t exit_state(pid_t pid, int flags) {
  siginfo_t info{};
  while (waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOWAIT | flags) != 0 && errno == EINTR) {
  }
  return info;
}

std::string last_line_of(int file) {
  struct stat status{};
  if (fstat(file, &status) != 0) return {};
  const off_t bytes = std::min(status.st_size, kMaxErrorBytes);
  std::string text(static_cast<size_t>(bytes), '\0');
  if (pread(file, text.data(), text.size(), status.st_size - bytes) != bytes) return {};
  while (text.ends_with('\n')) text.pop_back();
  return text.substr(text.rfind('\n') + 1);
}

}  // namespace

Result<std::shared_ptr<SandboxProcess>> SandboxProcess::start(SandboxRequest request,
                                                              std::function<bool()> cancelled) {
  request.arrow = true;
  const std::string line = request.to_json();
  if (line.size() > kMaxSandboxRequestBytes) {
    return make_error(kQueryInvalid, "the query takes {} bytes, more than the limit of {}", line.size(),
                      kMaxSandboxRequestBytes);
  }
  std::shared_ptr<SandboxProcess> process(new SandboxProcess(std::move(cancelled)));
  std::array<int, 2> pipe{};
  process->errors_ = memfd_create("query-errors", MFD_CLOEXEC);
  if (process->errors_ < 0 || pipe2(pipe.data(), O_CLOEXEC) != 0) return cannot_start(errno);
  process->output_ = pipe[0];
  const int input = memfd_create("query-request", MFD_CLOEXEC);
  const bool written = input >= 0 && pwrite(input, line.data(), line.size(), 0) == std::ssize(line);
  const Status spawned = written ? process->spawn(input, pipe[1]) : cannot_start(errno);
  close(pipe[1]);
  if (input >= 0) close(input);
  STROM_TRY(spawned);
  return process;
}

Status SandboxProcess::spawn(int input, int output) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&actions, errors_, STDERR_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
  std::string name = "strom-lake";
  std::string command = "query";
  const std::array<char*, 3> arguments{name.data(), command.data(), nullptr};
  pid_t pid = -1;
  const int code = posix_spawn(&pid, "/proc/self/exe", &actions, nullptr, arguments.data(), environ);
  posix_spawn_file_actions_destroy(&actions);
  if (code != 0) return cannot_start(code);
  pid_ = pid;
  return {};
}

SandboxProcess::~SandboxProcess() {
  if (pid_ > 0) {
    kill(pid_, SIGKILL);
    while (waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
    }
  }
  if (output_ >= 0) close(output_);
  if (errors_ >= 0) close(errors_);
}

bool SandboxProcess::running() const { return exit_state(pid_, WNOHANG).si_pid == 0; }

Status SandboxProcess::outcome() const {
  const siginfo_t state = exit_state(pid_, 0);
  if (state.si_code == CLD_EXITED && state.si_status == 0) return {};
  if (auto error = parse_sandbox_error(last_line_of(errors_))) return *std::move(error);
  return make_error(kQueryFailed, "the query process ended with {} {}",
                    state.si_code == CLD_EXITED ? "status" : "signal", state.si_status);
}

Error SandboxProcess::failure(const Error& reading) const {
  if (cancelled_()) return {kQueryInterrupted, "the query was cancelled"};
  const Status ended = outcome();  // the child's own time limit bounds the wait
  return ended.ok() ? Error{kQueryFailed, reading.message} : ended.error();
}

Result<columnar::SchemaPtr> SandboxProcess::schema() {
  auto reader = columnar::from_arrow(
      arrow::ipc::RecordBatchStreamReader::Open(std::make_shared<PipeStream>(output_, cancelled_)));
  if (!reader.ok()) return failure(reader.error());
  reader_ = *std::move(reader);
  return reader_->schema();
}

Result<columnar::Batch> SandboxProcess::next() {
  auto batch = columnar::from_arrow(reader_->Next());
  if (!batch.ok()) return failure(batch.error());
  // A stream that was cut off between batches looks complete.
  if (*batch == nullptr) STROM_TRY(outcome());
  return batch;
}

}  // namespace strom::query
