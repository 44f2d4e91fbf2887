#include "query_output.h"

#include <system_error>

#include <unistd.h>

#include "base/contains.h"
#include "base/display_text.h"

namespace strom::app {

namespace {

using FrameKind = serve::WorkerFrame::Kind;

constexpr size_t kQueryDataFrameBytes = size_t{64} << 10;
constexpr size_t kMaxQueryMessageBytes = size_t{64} << 20;
constexpr size_t kMaxQueryWarnings = 100;
// An error may quote a value of any size.
constexpr size_t kMaxQueryErrorBytes = size_t{4} << 20;

}  // namespace

Status QueryOutput::write(std::string_view bytes) {
  for (; !bytes.empty(); bytes.remove_prefix(std::min(bytes.size(), kQueryDataFrameBytes)))
    STROM_TRY(write_message(bytes.substr(0, kQueryDataFrameBytes)));
  return {};
}

Status QueryOutput::write_message(std::string_view bytes) {
  if (bytes.size() > kMaxQueryMessageBytes) {
    return make_error(
        sql::kQueryInvalid,
        "a row of the result takes {} bytes, more than the limit of {}; select fewer or shorter "
        "values",
        bytes.size(), kMaxQueryMessageBytes);
  }
  data_ += bytes;
  return data_.size() < kQueryDataFrameBytes ? Status() : flush();
}

Status QueryOutput::write_head(std::string_view bytes) {
  STROM_TRY(flush());
  return send(FrameKind::kHead, bytes);
}

Status QueryOutput::flush() {
  if (data_.empty() || mode_ == Mode::kKept) return {};
  Status sent = mode_ == Mode::kFrames ? send(FrameKind::kData, data_) : send_bytes(data_);
  data_.clear();
  return sent;
}

std::vector<std::string> QueryOutput::warnings() const {
  const std::scoped_lock lock(mutex_);
  return warnings_;
}

void QueryOutput::warn(const std::string& text) {
  const std::scoped_lock lock(mutex_);
  if (ended_ || warnings_.size() > kMaxQueryWarnings || contains(warnings_, text)) return;
  warnings_.push_back(warnings_.size() < kMaxQueryWarnings
                          ? text
                          : fmt::format("the statement has more than {} warnings; strom sql shows them all",
                                        kMaxQueryWarnings));
  (void)send(FrameKind::kWarning, warnings_.back());  // The next write reports a failure.
}

Status QueryOutput::end(const Status& outcome) {
  const std::scoped_lock lock(mutex_);
  ended_ = true;
  // The parent wakes up once for a small response.
  std::string frames;
  if (!data_.empty()) serve::append_worker_frame(frames, FrameKind::kData, data_);
  if (!outcome.ok()) {
    Error error = outcome.error();
    if (error.message.size() > kMaxQueryErrorBytes)
      error.message = excerpt(error.message, kMaxQueryErrorBytes, "\n");
    serve::append_worker_frame(frames, FrameKind::kError, serve::worker_error_json(error));
  }
  serve::append_worker_frame(frames, FrameKind::kEnd, trailer_);
  return send_bytes(frames);
}

Status QueryOutput::send(FrameKind kind, std::string_view payload) {
  if (mode_ != Mode::kFrames) return {};
  std::string frame;
  serve::append_worker_frame(frame, kind, payload);
  return send_bytes(frame);
}

Status QueryOutput::send_bytes(std::string_view bytes) {
  const std::scoped_lock lock(mutex_);
  while (!bytes.empty()) {
    const ssize_t count = ::write(descriptor_, bytes.data(), bytes.size());
    if (count < 0 && errno != EINTR)
      return make_error(sql::kQueryFailed, "failed to write the result: {}",
                        std::generic_category().message(errno));
    bytes.remove_prefix(static_cast<size_t>(std::max<ssize_t>(count, 0)));
  }
  return {};
}

}  // namespace strom::app
