#include "serve/workers/backlog.h"

#include <cstdlib>

#include <fcntl.h>

#include "serve/workers/errors.h"

namespace strom::serve {

namespace {

constexpr size_t kSpoolReadBytes = size_t{64} << 10;

// The file has no name, so that a crash leaves nothing behind.
process::Descriptor open_spool_file() {
  const char* named = std::getenv("TMPDIR");
  std::string path =
      fmt::format("{}/strom-result-XXXXXX", named != nullptr && *named != '\0' ? named : "/tmp");
  process::Descriptor file(::mkostemp(path.data(), O_CLOEXEC));
  if (file.get() >= 0) ::unlink(path.c_str());
  return file;
}

}  // namespace

void Backlog::push(WorkerFrame frame) {
  memory_bytes_ += kWorkerFrameHeaderBytes + frame.payload.size();
  frames_.push_back(std::move(frame));
}

Result<WorkerFrame> Backlog::pop() {
  STROM_CHECK(!empty(), "an empty backlog has no frame");
  if (file_bytes_ > 0) return pop_from_file();
  WorkerFrame frame = std::move(frames_.front());
  frames_.pop_front();
  memory_bytes_ -= kWorkerFrameHeaderBytes + frame.payload.size();
  return frame;
}

Result<WorkerFrame> Backlog::pop_from_file() {
  while (true) {
    if (std::optional<WorkerFrame> frame = STROM_TRY(file_frames_.next())) {
      if (read_bytes_ == file_bytes_ && file_frames_.empty()) close_file();
      return *std::move(frame);
    }
    std::string bytes(std::min(file_bytes_ - read_bytes_, kSpoolReadBytes), '\0');
    const ssize_t count = ::pread(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(read_bytes_));
    if (count <= 0) return make_error(kQueryFailed, "failed to read the result from its temporary file");
    read_bytes_ += static_cast<size_t>(count);
    file_frames_.feed(std::string_view(bytes).substr(0, static_cast<size_t>(count)));
  }
}

bool Backlog::spill() {
  if (file_bytes_ + memory_bytes_ > space_.total / 4 || space_.used + memory_bytes_ > space_.total)
    return false;
  if (file_.get() < 0) file_ = open_spool_file();
  std::string bytes;
  for (const WorkerFrame& frame : frames_) append_worker_frame(bytes, frame.kind, frame.payload);
  if (::pwrite(file_.get(), bytes.data(), bytes.size(), static_cast<off_t>(file_bytes_)) != std::ssize(bytes))
    return false;
  file_bytes_ += bytes.size();
  space_.used += bytes.size();
  frames_.clear();
  memory_bytes_ = 0;
  return true;
}

void Backlog::close_file() {
  space_.used -= std::exchange(file_bytes_, 0);
  read_bytes_ = 0;
  file_.reset();
  file_frames_ = {};
}

void Backlog::clear() {
  close_file();
  frames_.clear();
  memory_bytes_ = 0;
}

}  // namespace strom::serve
