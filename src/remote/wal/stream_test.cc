#include "remote/wal/stream.h"

#include <gtest/gtest.h>

#include "async/join.h"
#include "log/log_testing.h"

namespace strom::remote::wal {
namespace {

using async::Deadline;
using async::EventLoop;
using async::Task;

enum class StoreFlaw { kNone, kDown, kIgnoresConditions, kRejectsConditions, kStaleReads, kStaleListings };

class FlawedStore final : public fs::FileSystem {
 public:
  FlawedStore(async::Runtime& runtime, StoreFlaw flaw)
      : files_(fs::open_file_system(runtime, "/remote").value()), flaw_(flaw) {}

  Task<Result<bool>> create(EventLoop& loop, std::string path, Buffer content, Deadline) override {
    if (flaw_ == StoreFlaw::kDown) co_return Error{ErrorCode::kRequestTimeOut, "no response"};
    if (flaw_ == StoreFlaw::kRejectsConditions) co_return Error{ErrorCode::kStorage, "NotImplemented"};
    if (flaw_ == StoreFlaw::kIgnoresConditions) STROM_CO_TRY(co_await files_->remove(loop, path));
    co_return co_await files_->create(loop, path, std::move(content));
  }
  Task<Result<std::optional<Buffer>>> read(EventLoop& loop, std::string path, Deadline) override {
    return files_->read(loop, flaw_ == StoreFlaw::kStaleReads ? "/absent" : path);
  }
  Task<Result<std::vector<fs::FileEntry>>> list(EventLoop& loop, std::string path, Deadline) override {
    return files_->list(loop, flaw_ == StoreFlaw::kStaleListings ? "/absent" : path);
  }

  const std::string& root() const override { return files_->root(); }
  Result<std::string> resolve_root(const std::string& uri) const override {
    return files_->resolve_root(uri);
  }
  Task<Status> write(EventLoop& loop, std::string path, Buffer content, Deadline) override {
    return files_->write(loop, path, content);
  }
  Task<Result<fs::Content>> upload(EventLoop& loop, fs::Copy copy, Deadline) override {
    return files_->upload(loop, copy);
  }
  Task<Result<fs::Content>> download(EventLoop& loop, fs::Copy copy, Deadline) override {
    return files_->download(loop, copy);
  }
  Task<Result<Buffer>> read_range(EventLoop& loop, std::string path, uint64_t offset, uint64_t length,
                                  Deadline) override {
    return files_->read_range(loop, path, offset, length);
  }
  Task<Status> remove(EventLoop& loop, std::string path, Deadline) override {
    return files_->remove(loop, path);
  }
  Task<Status> remove_all(EventLoop& loop, std::string path, Deadline) override {
    return files_->remove_all(loop, path);
  }
  Task<Result<uint64_t>> free_bytes(EventLoop& loop, std::string path) override {
    return files_->free_bytes(loop, path);
  }

 private:
  std::unique_ptr<fs::FileSystem> files_;
  StoreFlaw flaw_;
};

Status probe_store(StoreFlaw flaw) {
  log::testing::SimSite site(1);
  FlawedStore files(*site.runtime, flaw);
  const Store store{files, site.loop()};
  Status checked = site.run(store.check_guarantees(7));
  for (const std::string& file : site.disk().files()) EXPECT_FALSE(file.starts_with("/remote")) << file;
  return checked;
}

TEST(WalStore, ProbeNamesTheLackingGuaranteeAndLeavesNoFile) {
  EXPECT_TRUE(probe_store(StoreFlaw::kNone).ok());
  EXPECT_EQ(probe_store(StoreFlaw::kDown).code(), ErrorCode::kRequestTimeOut);
  const std::map<StoreFlaw, std::string> reasons{{StoreFlaw::kIgnoresConditions, "If-None-Match"},
                                                 {StoreFlaw::kRejectsConditions, "NotImplemented"},
                                                 {StoreFlaw::kStaleReads, "does not return"},
                                                 {StoreFlaw::kStaleListings, "does not list"}};
  for (const auto& [flaw, reason] : reasons) {
    const Status checked = probe_store(flaw);
    ASSERT_EQ(checked.code(), ErrorCode::kInvalidConfig) << reason;
    EXPECT_TRUE(checked.error().message.contains(reason)) << checked.error().message;
  }
}

Task<std::vector<Status>> seal_at_once(Stream stream, Seal all) {
  std::vector<Task<Status>> sealers;
  sealers.reserve(all.epochs.size());
  for (const auto& term : all.epochs) sealers.push_back(stream.seal({.epochs = {term}}));
  co_return co_await async::when_all(stream.store().loop, std::move(sealers));
}

TEST(WalStream, ConcurrentSealsGetConsecutiveNumbers) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    log::testing::SimSite site(seed);
    FlawedStore files(*site.runtime, StoreFlaw::kNone);
    const Stream stream({files, site.loop()}, "0-0000000000000001");
    site.run(stream.create()).value();
    Seal all;
    for (int32_t bucket = 0; bucket < 5; ++bucket)
      all.add({log::testing::bucket(bucket), model::LeaderEpoch(1)});
    for (const Status& sealed : site.run(seal_at_once(stream, all))) EXPECT_TRUE(sealed.ok());
    Seal found;
    for (uint64_t number = 1; number <= 5; ++number)
      found.merge(site.run(stream.read_seal(number)).value().value());
    EXPECT_EQ(found, all) << "seed " << seed;
  }
}

}  // namespace
}  // namespace strom::remote::wal
