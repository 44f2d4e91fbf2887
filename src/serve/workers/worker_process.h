// WorkerProcess: a child `strom-lake query --serve` and its pipes. Lives on: the pool's loop.
#pragma once

#include <memory>

#include "async/deadline.h"
#include "async/task.h"
#include "process/child.h"
#include "serve/workers/frames.h"

namespace strom::serve {

// Workers are interchangeable if these are equal.
struct WorkerIdentity {
  std::string principal;
  std::string executable;
  std::string file_version;  // It changes when the executable is replaced or rewritten.

  static WorkerIdentity of(std::string principal, std::string executable);
  friend bool operator==(const WorkerIdentity&, const WorkerIdentity&) = default;
};

class WorkerProcess {
 public:
  // The error is kQueryWorkerDied.
  static Result<std::unique_ptr<WorkerProcess>> start(async::EventLoop& loop, WorkerIdentity identity);

  const WorkerIdentity& identity() const { return identity_; }
  // False once it has exited, has sent more than its response, or has filled its standard error.
  bool is_usable() const;

  // Returns early if the deadline ends or the process has exited, which receive() then reports.
  async::Task<void> send(std::string_view bytes, async::Deadline deadline);
  // kQueryInterrupted if the deadline ends, kQueryWorkerDied at the end of the output, and kCorruptMessage.
  async::Task<Result<WorkerFrame>> receive(async::Deadline deadline);

  // Asks a write to stop and to report its count.
  void terminate() const;
  // Kills the process after `patience`, and waits until it has exited. The destructor then does not block.
  async::Task<void> stop(async::Duration patience = {});
  // After stop(): the limit at which the process has ended itself, if any.
  std::optional<Error> reported_error() const;
  // After stop(): that error, or else the crash, which is logged.
  Error failure() const;

 private:
  WorkerProcess(async::EventLoop& loop, WorkerIdentity identity, std::unique_ptr<process::Child> child)
      : loop_(loop), identity_(std::move(identity)), child_(std::move(child)) {}
  std::string last_errors() const;

  async::EventLoop& loop_;
  const WorkerIdentity identity_;
  const std::unique_ptr<process::Child> child_;
  WorkerFrameParser parser_;
  std::string received_ = std::string(size_t{128} << 10, '\0');
};

}  // namespace strom::serve
