// Child: a running child process and this process's ends of its standard streams. One thread at a time,
// except for running().
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <sys/types.h>

#include "base/result.h"
#include "process/descriptor.h"

namespace strom::process {

// What a standard stream of the child is connected to.
enum class Stream {
  kNull,          // /dev/null
  kPipe,          // A pipe whose end in this process is non-blocking.
  kMemoryFile,    // A file in memory, so neither process ever waits for the other.
  kLogFile,       // ChildOptions::log_file, appended to.
  kParentErrors,  // This process's standard error.
};

enum class Group {
  kParent,      // The child receives the signals sent to this process's group.
  kOwn,         // The child leads a process group, all of which kill() ends.
  kNewSession,  // As kOwn, and the child outlives the terminal.
};

// The number of ChildOptions::passed_descriptor in the child.
inline constexpr int kPassedDescriptor = 3;

struct ChildOptions {
  std::vector<std::string> command;  // A program without a slash is searched for on PATH.
  std::string executable;            // If set, this file is run instead of the first word.
  Stream input = Stream::kNull;
  Stream output = Stream::kNull;
  Stream errors = Stream::kNull;
  std::string input_text;  // The content of the input, if that is a memory file.
  std::string log_file;
  Group group = Group::kParent;
  bool low_priority = false;
  std::optional<int> oom_score;  // Raises the child's oom_score_adj by this much, up to 1000.
  int passed_descriptor = -1;    // If set, the child inherits this file.
};

// How a child ended.
struct Exit {
  bool signaled = false;
  int number = 0;  // The signal, or else the exit status.

  bool success() const { return !signaled && number == 0; }
  // Returns "status 1" or "signal 9".
  std::string to_string() const;
};

class Child {
 public:
  // The error is kUnknownServerError with only the system's reason; the caller adds what failed to start.
  static Result<std::unique_ptr<Child>> start(ChildOptions options);
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;
  // Kills and reaps the child, unless it was released.
  ~Child();

  pid_t pid() const { return pid_; }
  // These are open only for a pipe or a memory file. Resetting one closes this process's end.
  Descriptor& input() { return streams_[0]; }
  Descriptor& output() { return streams_[1]; }
  Descriptor& errors() { return streams_[2]; }
  // A pidfd, which is readable once the child has exited. It is -1 on kernels before Linux 5.3.
  int exit_descriptor() const { return pidfd_.get(); }

  bool running() const;
  // Blocks until the child has exited.
  Exit wait() const;
  // Sends SIGKILL to the child, or to the group that it leads, without waiting.
  void kill() const;
  // Lets the child outlive this object. Nothing reaps it until this process exits.
  void release() { released_ = true; }

 private:
  Child() = default;

  pid_t pid_ = -1;
  bool leads_group_ = false;
  bool released_ = false;
  Descriptor pidfd_;
  std::array<Descriptor, 3> streams_;
};

size_t memory_file_size(const Descriptor& file);
// Returns at most `max_bytes` of the file, from `offset` on.
std::string read_memory_file(const Descriptor& file, size_t offset, size_t max_bytes);

}  // namespace strom::process
