#include "fs/file_system.h"

#include <filesystem>

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include "async/runtime_testing.h"
#include "async/sim_disk.h"
#include "base/crc32c.h"
#include "fs/uri.h"

namespace strom::fs {
namespace {

using async::Task;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

Buffer bytes(std::string_view text) { return Buffer(text.begin(), text.end()); }

// What a file system promises, on the real disk and on the simulated one.
class FileSystemTest : public ::testing::TestWithParam<std::string> {
 protected:
  FileSystemTest() : test_(async::make_test_runtime(GetParam())) {
    files_ = open_file_system(test_->runtime(), test_->directory() + "/remote/").value();
  }
  template <class F>
  void run(F make) {
    test_->run([&] { return make(*files_, test_->runtime()); });
  }
  std::unique_ptr<async::TestRuntime> test_;
  std::unique_ptr<FileSystem> files_;
};
INSTANTIATE_TEST_SUITE_P(Disks, FileSystemTest, ::testing::Values("system", "simulated"),
                         [](const auto& info) { return info.param; });

Task<void> write_and_read(FileSystem& files, async::Runtime& runtime) {
  async::EventLoop& loop = runtime.loop(0);
  const std::string path = files.root() + "/a/b/c";
  EXPECT_FALSE(files.root().ends_with('/'));
  EXPECT_EQ((co_await files.read(loop, path)).value(), std::nullopt);
  EXPECT_TRUE((co_await files.write(loop, path, bytes("one"))).ok());
  EXPECT_EQ((co_await files.read(loop, path)).value(), bytes("one"));
  EXPECT_TRUE((co_await files.write(loop, path, bytes("three"))).ok());
  EXPECT_EQ((co_await files.read(loop, path)).value(), bytes("three"));

  EXPECT_THAT((co_await files.list(loop, files.root() + "/a")).value(),
              ElementsAre(FileEntry{.name = "b", .is_directory = true}));
  EXPECT_THAT((co_await files.list(loop, files.root() + "/a/b")).value(),
              ElementsAre(FileEntry{.name = "c", .size = 5}));
  EXPECT_TRUE((co_await files.list(loop, files.root() + "/x")).value().empty());

  EXPECT_TRUE((co_await files.remove(loop, path)).ok());
  EXPECT_TRUE((co_await files.remove(loop, path)).ok());
  EXPECT_EQ((co_await files.read(loop, path)).value(), std::nullopt);
  EXPECT_TRUE((co_await files.remove_all(loop, files.root() + "/a")).ok());
  EXPECT_TRUE((co_await files.remove_all(loop, files.root() + "/a")).ok());
  EXPECT_TRUE((co_await files.list(loop, files.root())).value().empty());
}

// Files come and go as a whole, with the directories that they need; what is not there is no error.
TEST_P(FileSystemTest, WritesReadsListsRemoves) { run(write_and_read); }

Task<void> read_without_permission(FileSystem& files, async::Runtime& runtime) {
  constexpr uid_t kNobody = 65534;
  async::EventLoop& loop = runtime.loop(0);
  const std::string path = files.root() + "/a/b";
  EXPECT_TRUE((co_await files.write(loop, path, bytes("one"))).ok());
  std::filesystem::permissions(files.root() + "/a", std::filesystem::perms::none);
  EXPECT_TRUE((co_await files.write(loop, files.root() + "/open/closed", bytes("two"))).ok());
  std::filesystem::permissions(files.root() + "/open/closed", std::filesystem::perms::none);
  std::filesystem::permissions(files.root() + "/open", std::filesystem::perms::all);
  // The other user may not search the directories above it.
  const int handle = ::open((files.root() + "/open").c_str(), O_PATH | O_CLOEXEC);
  const uid_t user = ::geteuid();
  EXPECT_EQ(::seteuid(user == 0 ? kNobody : user), 0);  // Root may read everything.
  EXPECT_EQ((co_await files.read(loop, path)).cause(), Cause::kDenied);
  EXPECT_EQ((co_await files.list(loop, files.root() + "/a/below")).cause(), Cause::kDenied);
  EXPECT_THAT((co_await files.list(loop, fmt::format("/proc/self/fd/{}", handle))).value(),
              ElementsAre(FileEntry{"closed", 3}));
  EXPECT_EQ((co_await files.download(loop, {.from = path, .to = files.root() + "/c"})).cause(),
            Cause::kDenied);
  EXPECT_EQ(::seteuid(user), 0);
  ::close(handle);
  std::filesystem::permissions(files.root() + "/a", std::filesystem::perms::owner_all);
}

TEST(MountedFileSystem, ADeniedFileIsNotMissing) {
  const auto test = async::make_test_runtime("system");
  const auto files = open_file_system(test->runtime(), test->directory() + "/remote").value();
  test->run([&] { return read_without_permission(*files, test->runtime()); });
}

// A link to itself fails every access, as a stale handle does.
Task<void> read_failing_paths(FileSystem& files, async::EventLoop& loop) {
  const std::string failing = files.root() + "/failing";
  std::filesystem::create_directories(files.root());
  std::filesystem::create_symlink(failing, failing);
  for (const std::string& path : {failing, failing + "/below"}) {
    EXPECT_EQ((co_await files.read(loop, path)).cause(), Cause::kIo);
    EXPECT_EQ((co_await files.list(loop, path)).cause(), Cause::kIo);
    EXPECT_TRUE(may_be_intact((co_await files.read_range(loop, path, 0, 1)).error()));
  }
  EXPECT_EQ((co_await files.list_tree(loop, files.root())).cause(), Cause::kIo);
  EXPECT_FALSE(may_be_intact((co_await files.read_range(loop, files.root() + "/absent", 0, 1)).error()));
}

TEST(MountedFileSystem, AFailingFileIsNotMissing) {
  const auto test = async::make_test_runtime("system");
  const auto files = open_file_system(test->runtime(), test->directory() + "/remote").value();
  test->run([&] { return read_failing_paths(*files, test->runtime().loop(0)); });
}

Task<void> copy_there_and_back(FileSystem& files, async::Runtime& runtime, std::string local) {
  async::EventLoop& loop = runtime.loop(0);
  Buffer content((size_t{2} << 20) + 17);  // more than is copied at a time
  for (size_t i = 0; i < content.size(); ++i) content[i] = static_cast<uint8_t>(i * 31 >> 3);
  EXPECT_TRUE(runtime.disk().replace_file(local, content).ok());
  const Content expected{content.size(), crc32c(content)};
  const std::string remote = files.root() + "/shared/x";
  EXPECT_EQ((co_await files.upload(loop, {.from = local, .to = remote})).value(), expected);
  EXPECT_EQ((co_await files.download(loop, {.from = remote, .to = local + ".back"})).value(), expected);
  EXPECT_EQ(runtime.disk().read_file(local + ".back").value(), content);
  EXPECT_EQ(content_of(runtime.disk(), local).value(), expected);
  EXPECT_GT((co_await files.free_bytes(loop, files.root())).value(), 0U);
  EXPECT_THAT((co_await files.list(loop, files.root() + "/shared")).value(),
              ElementsAre(FileEntry{.name = "x", .size = content.size()}));

  auto missing = co_await files.download(loop, {.from = remote + "y", .to = local + ".y"});
  EXPECT_EQ(missing.code(), ErrorCode::kStorage);
  EXPECT_THAT(missing.error().message, HasSubstr(remote + "y"));
  EXPECT_FALSE(runtime.disk().exists(local + ".y"));
}

// Copies are told with their size and checksum, both ways; a missing source leaves nothing behind.
TEST_P(FileSystemTest, CopiesThereAndBack) {
  const std::string local = test_->directory() + "/local";
  run([&](FileSystem& files, async::Runtime& runtime) { return copy_there_and_back(files, runtime, local); });
}

Task<void> write_or_fail(FileSystem& files, async::EventLoop& loop, std::string path, Buffer content,
                         bool expected) {
  EXPECT_EQ((co_await files.write(loop, path, std::move(content))).ok(), expected);
}

// What was answered survives a power loss whole, also the first file of a new directory; what failed, for
// want of space, leaves neither a part nor a temporary file.
TEST(LocalFileSystem, SurvivesAPowerLoss) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    async::SimWorld world(seed);
    async::SimMachine& machine = world.add_machine("a");
    auto run = [&](async::SimRuntime& runtime, Buffer content, bool expected) {
      auto files = open_file_system(runtime, "/remote").value();
      async::TaskScope scope(runtime.loop(0));
      runtime.loop(0).post([&] {
        scope.spawn(write_or_fail(*files, runtime.loop(0), "/remote/a/b", std::move(content), expected));
      });
      world.run_for(std::chrono::seconds(1));
      EXPECT_EQ(scope.running(), 0U);
    };
    auto runtime = machine.boot();
    run(*runtime, bytes("first"), true);
    machine.disk_image().set_capacity(machine.disk_image().used_bytes() + 10);
    run(*runtime, bytes("much longer than ten"), false);
    EXPECT_THAT(machine.disk_image().files(), ElementsAre("/remote/a/b"));
    machine.crash(async::Crash::kPowerLoss);
    runtime.reset();
    runtime = machine.boot();
    EXPECT_EQ(runtime->disk().read_file("/remote/a/b").value(), bytes("first")) << "seed " << seed;
  }
}

// URIs in all forms that documents have; other schemes are refused with a way out.
TEST(Uri, LocalAndOthers) {
  for (std::string_view uri : {"/a/b", "file:/a/b", "file:///a/b", "file://localhost/a/b"})
    EXPECT_EQ(local_path(uri).value(), "/a/b") << uri;
  EXPECT_EQ(local_path("a:b/c").code(), ErrorCode::kStorage);
  EXPECT_EQ(local_path("a/b:c").value(), "a/b:c");
  for (std::string_view uri : {"file://host/a", "file:a", "file://", "hdfs://host/a", "s3:/a"})
    EXPECT_EQ(local_path(uri).code(), ErrorCode::kStorage) << uri;

  async::SimWorld world(1);
  auto runtime = world.add_machine("a").boot();
  auto refused = open_file_system(*runtime, "hdfs://host/a");
  EXPECT_EQ(refused.code(), ErrorCode::kInvalidConfig);
  EXPECT_THAT(refused.error().message, HasSubstr("remote.data.dir: hdfs:// is not supported"));
  EXPECT_EQ(open_file_system(*runtime, "file:///a/").value()->root(), "/a");
}

}  // namespace
}  // namespace strom::fs
