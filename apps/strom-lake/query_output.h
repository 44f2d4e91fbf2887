// QueryOutput: the response of `strom-lake query` to one request, as in docs/formats/query-process.md. Any
// thread may add warnings; the rest belongs to the main thread.
#pragma once

#include <mutex>

#include "serve/workers/frames.h"
#include "sql/worker_call.h"

namespace strom::app {

class QueryOutput final : public sql::WorkerOutput {
 public:
  enum class Mode : uint8_t {
    kFrames,  // This is the mode of a worker.
    kStream,  // Only the data is written, as it comes.
    kKept,    // Nothing is written, and kept() has the data.
  };

  // The caller keeps the descriptor.
  QueryOutput(int descriptor, Mode mode) : descriptor_(descriptor), mode_(mode) {}

  Status write(std::string_view bytes) override;
  Status write_message(std::string_view bytes) override;
  Status write_head(std::string_view bytes) override;
  Status flush() override;
  void set_trailer(std::string bytes) override { trailer_ = std::move(bytes); }
  std::vector<std::string> warnings() const override;

  // Sends the warning unless the request has had it.
  void warn(const std::string& text);
  // These two are the first and the last call of a worker.
  Status accept() { return send(serve::WorkerFrame::Kind::kAccepted, ""); }
  Status end(const Status& outcome);

  const std::string& kept() const { return data_; }

 private:
  Status send(serve::WorkerFrame::Kind kind, std::string_view payload);
  Status send_bytes(std::string_view bytes);

  const int descriptor_;
  const Mode mode_;
  std::string data_;
  std::string trailer_;
  mutable std::recursive_mutex mutex_;  // It guards the descriptor and the rest.
  std::vector<std::string> warnings_;
  bool ended_ = false;
};

}  // namespace strom::app
