// Cgroup limits are read from a directory tree that imitates /proc and /sys.
#include "async/resource_limits.h"

#include <filesystem>
#include <fstream>
#include <random>

#include <gtest/gtest.h>

namespace strom::async {
namespace {

constexpr ResourceLimits kMachine{.cpu_cores = 64, .memory_bytes = uint64_t{256} << 30};

class CgroupLimits : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(::mkdtemp(root_.data()), nullptr); }
  void TearDown() override { std::filesystem::remove_all(root_); }

  void write(const std::filesystem::path& file, const std::string& content) {
    std::filesystem::create_directories(root_ / file.parent_path());
    std::ofstream(root_ / file) << content << '\n';
  }
  ResourceLimits limits() const { return apply_cgroup_limits(kMachine, root_); }

 private:
  std::string root_ = ::testing::TempDir() + "strom-cgroup.XXXXXX";
};

TEST_F(CgroupLimits, MissingUnlimitedAndMalformedFilesSetNoLimit) {
  EXPECT_EQ(limits(), kMachine);
  write("proc/self/cgroup", "garbage\n:\n0::/a\n3:cpu:relative");
  write("sys/fs/cgroup/a/cpu.max", "max 100000");
  write("sys/fs/cgroup/a/memory.max", "max");
  write("sys/fs/cgroup/cpu.max", "100000 0");
  write("sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1");
  write("sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000");
  EXPECT_EQ(limits(), kMachine);
}

TEST_F(CgroupLimits, ReadsVersion1InAContainer) {
  write("proc/self/cgroup", "5:cpu,cpuacct:/docker/abc\n4:memory:/docker/abc");
  write("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "150000");
  write("sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000");
  write("sys/fs/cgroup/memory/memory.limit_in_bytes", "536870912");
  EXPECT_EQ(limits(), (ResourceLimits{.cpu_cores = 2, .memory_bytes = 512 << 20}));
}

TEST_F(CgroupLimits, TheTightestAncestorWins) {
  write("proc/self/cgroup", "0::/a/b/c");
  for (unsigned seed = 0; seed < 20; ++seed) {
    std::mt19937 random(seed);
    ResourceLimits expected = kMachine;
    for (const std::string level : {"", "/a", "/a/b", "/a/b/c"}) {
      const size_t cores = 1 + random() % 100;
      const uint64_t bytes = (1 + random() % 400) << 30;
      write("sys/fs/cgroup" + level + "/cpu.max", std::to_string(cores * 1000 - random() % 1000) + " 1000");
      write("sys/fs/cgroup" + level + "/memory.max", std::to_string(bytes));
      expected = {std::min(expected.cpu_cores, cores), std::min(expected.memory_bytes, bytes)};
    }
    EXPECT_EQ(limits(), expected) << "seed " << seed;
  }
}

}  // namespace
}  // namespace strom::async
