// FileSystemFixture: a file system on a test runtime, whose calls a test can make without coroutines.
#pragma once

#include "async/runtime_testing.h"
#include "objectstore/s3_file_system.h"
#include "objectstore/simulated_store_testing.h"

namespace strom::objectstore {

inline Buffer buffer_of(std::string_view text) { return {text.begin(), text.end()}; }

inline Buffer pattern(size_t size) {
  Buffer content(size);
  uint8_t* bytes = content.data();
  for (size_t i = 0; i < size; ++i) bytes[i] = static_cast<uint8_t>(i % 251);
  return content;
}

class FileSystemFixture : public ::testing::Test {
 protected:
  void open_simulated(Config config = SimulatedStore::config(), uint64_t seed = 1) {
    files_.reset();
    test_ = async::make_test_runtime("simulated", 1, seed);
    store_ = std::make_shared<SimulatedStore>(runtime(), config.kind);
    const std::string root = config.roots.at(0).uri() + "/";
    files_ = S3FileSystem::open(runtime(), root, std::move(config), store_).value();
  }
  // Gets the probes of the first write and the first create out of the way of a test that counts requests.
  void settle_probes() {
    run(files_->create(loop(), path("first"), {})).value();
    run(files_->remove(loop(), path("first"))).value();
    store_->requests.clear();
  }
  S3FileSystem& object_files() { return dynamic_cast<S3FileSystem&>(*files_); }
  // Advances virtual time, of which one run may take only 30 s.
  void advance(async::Duration duration) {
    constexpr async::Duration kStep = std::chrono::seconds(20);
    for (; duration.count() > 0; duration -= kStep)
      test_->run([&] { return sleep(loop(), std::min(duration, kStep)); });
  }

  template <class T>
  T run(async::Task<T> task) {
    std::optional<T> result;
    test_->run([&] { return keep(std::move(task), result); });
    STROM_CHECK(result.has_value(), "the task has not finished");
    return *std::move(result);
  }

  async::Runtime& runtime() { return test_->runtime(); }
  async::EventLoop& loop() { return runtime().loop(0); }
  std::string path(std::string_view name) {
    return fmt::format("{}{}{}", files_->root(), name.empty() ? "" : "/", name);
  }
  std::string local(std::string_view name) { return fmt::format("{}/{}", test_->directory(), name); }
  Status write(std::string_view name, std::string_view text) {
    return run(files_->write(loop(), path(name), buffer_of(text)));
  }
  Result<std::optional<Buffer>> read(std::string_view name) { return run(files_->read(loop(), path(name))); }
  std::vector<fs::FileEntry> list(std::string_view name) {
    return run(files_->list(loop(), path(name))).value();
  }

  std::unique_ptr<async::TestRuntime> test_;
  std::shared_ptr<SimulatedStore> store_;
  std::unique_ptr<fs::FileSystem> files_;

 private:
  static async::Task<void> sleep(async::EventLoop& loop, async::Duration duration) {
    co_await async::sleep_until(loop, async::Deadline::after(loop, duration));
  }
  template <class T>
  static async::Task<void> keep(async::Task<T> task, std::optional<T>& result) {
    result.emplace(co_await std::move(task));
  }
};

}  // namespace strom::objectstore
