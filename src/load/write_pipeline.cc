#include "load/write_pipeline.h"

namespace strom::load {

async::Task<Status> WritePipeline::write() {
  const uint64_t taken_before = writer_.totals().rows_taken;
  async::Task<Status> writing = rows_.block
                                    ? writer_.write_block(*std::move(rows_.block), session_.deadline())
                                    : writer_.write(std::move(rows_.rows), session_.deadline());
  Status written = co_await std::move(writing);
  if (!written.ok()) failed_at_ = rows_.places.at(writer_.totals().rows_taken - taken_before);
  co_return written;
}

async::Task<Status> WritePipeline::join() {
  Status written = co_await started_->join();
  started_.reset();
  co_return written;
}

void WritePipeline::start(PendingRows rows) {
  STROM_CHECK(!running_ && status_.ok(), "a write must follow a successful one");
  running_ = true;
  rows_ = std::move(rows);
  async::EventLoop& loop = session_.connection().loop();
  loop.post([this, &loop] { started_.emplace(loop, write()); });
}

Status WritePipeline::wait() {
  // The loop runs what is posted in order, so the write has started when join() runs.
  if (std::exchange(running_, false)) status_ = session_.run([this](async::Deadline) { return join(); });
  return status_;
}

}  // namespace strom::load
