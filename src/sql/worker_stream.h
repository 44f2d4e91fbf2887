// WorkerStream: lets Arrow's writers write the data of a worker's response. Lives on: the format's thread.
#pragma once

#include <arrow/io/interfaces.h>
#include <arrow/result.h>

#include "sql/worker_call.h"

namespace strom::sql {

class WorkerStream final : public arrow::io::OutputStream {
 public:
  // `out` outlives the stream.
  explicit WorkerStream(WorkerOutput& out) : out_(out) {}

  using arrow::io::OutputStream::Write;
  arrow::Status Write(const void* data, int64_t bytes) override {
    position_ += bytes;
    const Status written = out_.write({static_cast<const char*>(data), static_cast<size_t>(bytes)});
    return written.ok() ? arrow::Status::OK() : arrow::Status::IOError(written.error().message);
  }
  arrow::Result<int64_t> Tell() const override { return position_; }
  arrow::Status Close() override { return arrow::Status::OK(); }
  bool closed() const override { return false; }

 private:
  WorkerOutput& out_;
  int64_t position_ = 0;
};

}  // namespace strom::sql
