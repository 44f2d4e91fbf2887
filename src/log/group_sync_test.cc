#include "log/group_sync.h"

#include <future>
#include <latch>

#include <gtest/gtest.h>

#include "async/system_runtime.h"

namespace strom::log {
namespace {

// Its fsync returns only when all files of the group are in theirs.
class RendezvousFile final : public async::File {
 public:
  RendezvousFile(std::latch& all, Status result) : all_(all), result_(std::move(result)) {}
  Status sync() override {
    all_.arrive_and_wait();
    return result_;
  }
  Result<size_t> read(uint64_t, MutableBytes) const override { return size_t{0}; }
  std::optional<Result<size_t>> read_cached(uint64_t, MutableBytes) const override { return std::nullopt; }
  Status write(uint64_t, std::span<const ByteView>) override { return {}; }
  Status truncate(uint64_t) override { return {}; }
  Result<uint64_t> size() const override { return uint64_t{0}; }

 private:
  std::latch& all_;
  Status result_;
};

TEST(GroupSyncTest, FilesAreSyncedConcurrentlyAndAnyErrorIsReported) {
  constexpr int kFiles = 8;
  async::SystemRuntime runtime({.shards = 1});
  for (int failing = 0; failing <= kFiles; ++failing) {
    std::latch all(kFiles);
    std::promise<Status> done;
    GroupSync group(runtime, kFiles - 1);
    GroupSync::Files files;
    for (int i = 0; i < kFiles; ++i) {
      const Status result = i == failing ? Status(Error{ErrorCode::kLogStorage, "I/O error"}) : Status();
      files.push_back(std::make_shared<RendezvousFile>(all, result));
    }
    group.sync(std::move(files), [&done](const Status& status) { done.set_value(status); });
    EXPECT_EQ(done.get_future().get().ok(), failing == kFiles);
  }
}

}  // namespace
}  // namespace strom::log
