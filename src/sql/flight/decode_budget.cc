// Arrow's Flight server opens each upload with IpcReadOptions::Defaults(), and offers no way to pass others.
// This file therefore replaces that function, which the Flight library imports from libarrow. Like
// grpc_limits.cc, it relies on the pinned build, and tests/process/sql/test_flight.py checks the effect.
#include "sql/flight/decode_budget.h"

#include <atomic>

#include <arrow/ipc/options.h>
#include <arrow/memory_pool.h>

#include "base/check.h"

namespace strom::sql {

namespace {

std::atomic<bool> decode_budgets_enabled = false;
thread_local int64_t* remaining_decode_bytes = nullptr;

// Buffers outlive a budget, so there is one pool for all of them.
class BudgetedPool final : public arrow::MemoryPool {
 public:
  using arrow::MemoryPool::Allocate;
  using arrow::MemoryPool::Free;
  using arrow::MemoryPool::Reallocate;

  arrow::Status Allocate(int64_t size, int64_t alignment, uint8_t** out) override {
    ARROW_RETURN_NOT_OK(charge(size));
    return inner_->Allocate(size, alignment, out);
  }
  arrow::Status Reallocate(int64_t old_size, int64_t new_size, int64_t alignment, uint8_t** bytes) override {
    if (new_size > old_size) ARROW_RETURN_NOT_OK(charge(new_size - old_size));
    return inner_->Reallocate(old_size, new_size, alignment, bytes);
  }
  void Free(uint8_t* buffer, int64_t size, int64_t alignment) override {
    inner_->Free(buffer, size, alignment);
  }
  int64_t bytes_allocated() const override { return inner_->bytes_allocated(); }
  int64_t total_bytes_allocated() const override { return inner_->total_bytes_allocated(); }
  int64_t num_allocations() const override { return inner_->num_allocations(); }
  std::string backend_name() const override { return inner_->backend_name(); }

 private:
  static arrow::Status charge(int64_t size) {
    if (remaining_decode_bytes == nullptr || size <= 0) return arrow::Status::OK();
    int64_t& remaining = *remaining_decode_bytes;
    remaining = size > remaining ? -1 : remaining - size;
    return remaining < 0 ? arrow::Status::CapacityError("the batch is too large") : arrow::Status::OK();
  }

  arrow::MemoryPool* const inner_ = arrow::default_memory_pool();
};

arrow::ipc::IpcReadOptions budgeted_read_options() {
  arrow::ipc::IpcReadOptions options;
  if (!decode_budgets_enabled) return options;
  static auto* const pool = new BudgetedPool();
  options.memory_pool = pool;
  options.use_threads = false;  // The budget belongs to the reading thread.
  return options;
}

}  // namespace

void DecodeBudget::enable() { decode_budgets_enabled = true; }

DecodeBudget::DecodeBudget(int64_t bytes) : remaining_(bytes) {
  STROM_CHECK(remaining_decode_bytes == nullptr, "a thread has one budget at a time");
  remaining_decode_bytes = &remaining_;
}

DecodeBudget::~DecodeBudget() { remaining_decode_bytes = nullptr; }

}  // namespace strom::sql

arrow::ipc::IpcReadOptions arrow::ipc::IpcReadOptions::Defaults() {
  return strom::sql::budgeted_read_options();
}
