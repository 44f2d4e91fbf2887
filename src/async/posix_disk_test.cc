// What only the machine's disk has, not the simulator's.
#include "async/posix_disk.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/stat.h>

#include "async/runtime_testing.h"

namespace strom::async {
namespace {

// A file keeps the time of its last access when it is read. To change it, the first read after a write may
// have to wait for the disk, on a shard, too.
TEST(PosixDisk, ReadsChangeNoTimes) {
  const auto test = make_test_runtime("system");
  Disk& disk = test->runtime().disk();
  const std::string path = join_path(test->directory(), "f");
  ASSERT_TRUE(disk.replace_file(path, as_bytes("text")).ok());
  const timespec accessed_before_written[] = {{1, 0}, {2, 0}};
  for (OpenMode mode : {OpenMode::kRead, OpenMode::kReadWrite, OpenMode::kCreate}) {
    ASSERT_EQ(::utimensat(AT_FDCWD, path.c_str(), accessed_before_written, 0), 0);
    const auto file = disk.open(path, mode).value();
    Buffer read(4);
    EXPECT_EQ(file->read(0, read).value(), 4u);
    file->read_cached(0, read);
    struct stat found;
    ASSERT_EQ(::stat(path.c_str(), &found), 0);
    EXPECT_EQ(found.st_atim.tv_sec, 1);
  }
}

TEST(PosixDisk, TakesAHandleThatAnotherThreadHasFreed) {
  const auto test = make_test_runtime("system");
  Disk& disk = test->runtime().disk();
  rlimit usual{};
  ASSERT_EQ(::getrlimit(RLIMIT_NOFILE, &usual), 0);
  const rlimit none{0, usual.rlim_max};
  disk.when_out_of_handles([&usual] {
    ::setrlimit(RLIMIT_NOFILE, &usual);
    return false;  // this call has found nothing to close
  });
  ASSERT_EQ(::setrlimit(RLIMIT_NOFILE, &none), 0);
  EXPECT_TRUE(disk.sync_directory(test->directory()).ok());
  disk.when_out_of_handles(nullptr);
}

}  // namespace
}  // namespace strom::async
