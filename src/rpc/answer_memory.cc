#include "rpc/answer_memory.h"

namespace strom::rpc {

async::Task<Result<size_t>> AnswerMemory::reserve(size_t least, size_t most, async::Deadline deadline) {
  release();
  if (account_ == nullptr) co_return most;
  auto reserved = co_await account_->reserve(least, std::max(least, most), deadline);
  if (!reserved) {
    co_return make_error(ErrorCode::kRequestTimeOut,
                         "timed out reserving {} bytes for a response: clients read responses too slowly; "
                         "check for slow consumers or raise strom.memory.answers",
                         least);
  }
  reserved_ = std::move(*reserved);
  co_return reserved_.amount();
}

async::Reservation AnswerMemory::settle(size_t bytes) {
  reserved_.shrink_to(bytes);
  if (account_ != nullptr) reserved_.add(account_->charge(bytes - reserved_.amount()));
  return std::exchange(reserved_, {});
}

}  // namespace strom::rpc
