#include "serve/workers/job.h"

namespace strom::serve {

void WorkerJob::read(Reader reader) {
  STROM_CHECK(reader_ == nullptr, "a query has one reader at a time");
  reader_ = std::move(reader);
  deliver();
}

void WorkerJob::push(WorkerFrame frame) {
  if (outcome_) return;
  if (backlog.empty()) last_read_ = changed.loop().now();
  backlog.push(std::move(frame));
  deliver();
}

void WorkerJob::finish(Status outcome, std::string trailer) {
  input.frame = std::string();
  input.spare_frame = std::string();
  input.activity = nullptr;
  if (outcome_) return;
  outcome_ = std::move(outcome);
  trailer_ = std::move(trailer);
  deliver();
}

void WorkerJob::fail(Error error) {
  if (ended_) return;
  backlog.clear();
  outcome_ = Status(std::move(error));
  trailer_.clear();
  stop.request_stop();
  changed.notify_all();
  deliver();
}

void WorkerJob::cancel() {
  if (input.may_write) {
    stop.request_stop();
  } else {
    fail(cancellation_error());
  }
}

void WorkerJob::set_queued(bool is_queued) const {
  if (input.activity != nullptr) input.activity->set_queued(is_queued);
}

void WorkerJob::deliver() {
  if (reader_ == nullptr || (is_on_trial && !outcome_)) return;
  if (!backlog.empty()) {
    Result<WorkerFrame> frame = backlog.pop();
    if (!frame.ok()) {
      fail({kQueryFailed, frame.error().message});
      return;
    }
    last_read_ = changed.loop().now();
    changed.notify_all();
    std::exchange(reader_, nullptr)({std::move(frame)});
  } else if (outcome_) {
    ended_ = true;
    Result<WorkerFrame> last = WorkerFrame{WorkerFrame::Kind::kEnd, trailer_};
    if (!outcome_->ok()) last = outcome_->error();
    std::exchange(reader_, nullptr)({std::move(last), trailer_});
  }
}

}  // namespace strom::serve
