#include "http/api/child_process.h"

#include <csignal>
#include <fstream>
#include <system_error>

#include <spawn.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "async/wait_list.h"

namespace strom::http {

namespace {

constexpr async::Duration kExitPollInterval = std::chrono::milliseconds(5);

class MemoryFile {
 public:
  MemoryFile() : descriptor_(memfd_create("strom-child", MFD_CLOEXEC)) {}
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;
  ~MemoryFile() {
    if (descriptor_ >= 0) ::close(descriptor_);
  }

  int descriptor() const { return descriptor_; }  // -1 if it could not be created
  size_t size() const {
    struct stat facts = {};
    return fstat(descriptor_, &facts) == 0 ? static_cast<size_t>(facts.st_size) : 0;
  }
  bool write(std::string_view text) const {
    return pwrite(descriptor_, text.data(), text.size(), 0) == static_cast<ssize_t>(text.size());
  }
  std::string read(size_t max_bytes) const {
    std::string text(std::min(size(), max_bytes), '\0');
    text.resize(static_cast<size_t>(std::max<ssize_t>(pread(descriptor_, text.data(), text.size(), 0), 0)));
    return text;
  }

 private:
  int descriptor_;
};

struct ChildStreams {
  MemoryFile input;
  MemoryFile output;
  MemoryFile errors;
};

Error spawn_error(const std::string& program, int error) {
  return make_error(ErrorCode::kUnknownServerError, "failed to start {}: {}", program,
                    std::generic_category().message(error));
}

Result<pid_t> spawn_child(std::vector<std::string>& command, const ChildStreams& streams) {
  std::vector<char*> words;
  words.reserve(command.size() + 1);
  for (std::string& word : command) words.push_back(word.data());
  words.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, streams.input.descriptor(), STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&files, streams.output.descriptor(), STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&files, streams.errors.descriptor(), STDERR_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);  // sockets lack close-on-exec
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
  pid_t process = 0;
  const int error = posix_spawn(&process, words[0], &files, &attributes, words.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return spawn_error(command[0], error);
  // The server takes precedence, for CPU time and when memory runs out.
  setpriority(PRIO_PROCESS, static_cast<id_t>(process), std::max(getpriority(PRIO_PROCESS, 0), 10));
  std::ofstream(fmt::format("/proc/{}/oom_score_adj", process)) << 1000;
  return process;
}

}  // namespace

async::Task<Result<ChildOutput>> run_child(async::EventLoop& loop, std::vector<std::string> command,
                                           std::string input, size_t max_bytes, async::Deadline deadline) {
  const ChildStreams streams;
  if (streams.output.descriptor() < 0 || streams.errors.descriptor() < 0 || !streams.input.write(input))
    co_return spawn_error(command[0], errno);
  const pid_t process = STROM_CO_TRY(spawn_child(command, streams));
  const auto too_large = [&] { return streams.output.size() + streams.errors.size() > max_bytes; };
  ChildOutput result;
  bool timed_out = false;
  while (waitpid(process, &result.wait_status, WNOHANG) == 0) {
    timed_out = timed_out || deadline.passed(loop) || deadline.stopped();
    if (timed_out || too_large()) kill(process, SIGKILL);
    co_await async::sleep_for(loop, kExitPollInterval);
  }
  if (timed_out) co_return make_error(ErrorCode::kRequestTimeOut, "{} timed out", command[0]);
  if (too_large())
    co_return make_error(ErrorCode::kRecordTooLarge, "{} wrote more than {} bytes", command[0], max_bytes);
  result.output = streams.output.read(max_bytes);
  result.errors = streams.errors.read(4096);
  co_return result;
}

}  // namespace strom::http
