#include "sql/flight/worker_rows.h"

#include <cstring>

#include <arrow/buffer.h>
#include <arrow/io/interfaces.h>
#include <arrow/ipc/reader.h>
#include <arrow/record_batch.h>

#include "sql/query_errors.h"

namespace strom::sql {

namespace {

class WorkerInput final : public arrow::io::InputStream {
 public:
  WorkerInput(serve::WorkerQuery query, const FlightCaller& caller)
      : query_(std::move(query)), cancelled_(caller.cancelled), warnings_(caller.warnings) {}

  arrow::Result<int64_t> Read(int64_t bytes, void* out) override {
    int64_t done = 0;
    while (done < bytes && !outcome_) {
      if (used_ == data_.size()) receive();
      const size_t count = std::min(data_.size() - used_, static_cast<size_t>(bytes - done));
      std::memcpy(static_cast<char*>(out) + done, data_.data() + used_, count);
      used_ += count;
      done += static_cast<int64_t>(count);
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

  // Skips to the end of the response.
  Status outcome() {
    while (!outcome_) receive();
    return *outcome_;
  }
  // For a failure of Arrow's reader, which an error of the query explains.
  Error explain(const arrow::Status& reading) const {
    return outcome_ && !outcome_->ok() ? outcome_->error() : Error{kQueryFailed, reading.message()};
  }

 private:
  void receive() {
    data_.clear();
    used_ = 0;
    Result<serve::WorkerFrame> frame = query_.next_blocking(cancelled_);
    if (!frame.ok()) {
      outcome_ = Status(frame.error());
    } else if (frame->kind == serve::WorkerFrame::Kind::kEnd) {
      outcome_ = Status();
    } else if (frame->kind == serve::WorkerFrame::Kind::kWarning) {
      warnings_->add(frame->payload);
    } else if (frame->kind == serve::WorkerFrame::Kind::kData) {
      data_ = std::move(frame->payload);
    }
  }

  serve::WorkerQuery query_;
  const std::function<bool()> cancelled_;
  const std::shared_ptr<FlightWarnings> warnings_;
  std::string data_;
  size_t used_ = 0;
  int64_t position_ = 0;
  std::optional<Status> outcome_;
};

}  // namespace

Result<FlightRows> read_worker_rows(serve::WorkerQuery query, const FlightCaller& caller) {
  const auto input = std::make_shared<WorkerInput>(std::move(query), caller);
  const auto opened = arrow::ipc::RecordBatchStreamReader::Open(input);
  if (!opened.ok()) return input->explain(opened.status());
  const std::shared_ptr<arrow::RecordBatchReader> reader = *opened;
  return FlightRows{with_warnings(reader->schema(), caller.warnings->all()),
                    [input, reader]() -> Result<columnar::Batch> {
                      const auto batch = reader->Next();
                      if (!batch.ok()) return input->explain(batch.status());
                      // A stream that was cut off between batches looks complete.
                      if (*batch == nullptr) STROM_TRY(input->outcome());
                      return *batch;
                    }};
}

}  // namespace strom::sql
