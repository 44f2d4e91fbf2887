// A server with several data directories: where logs lie, and what a directory that fails or is gone takes
// with it.
#include "log/data_directories.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "log/log_testing.h"

namespace strom::log {
namespace {

using async::Crash;
using testing::batch;
using testing::bucket;
using ::testing::HasSubstr;
using testing::SimSite;

class Directories : public ::testing::Test {
 protected:
  Directories() { restart({"/a", "/b"}); }

  // An orderly restart with these directories.
  void restart(std::vector<std::string> paths) {
    site_.stop(true);
    site_.paths = std::move(paths);
    site_.boot();
  }
  model::ServerLife life() const { return site_.directories->life(); }
  // Whether this start has all that the server had before it.
  bool is_intact(const model::ServerLife& before) const { return life().has_data_of(before.incarnation); }

  Result<LogDirectory*> place(int32_t number, bool has_state = false, bool is_new = true) {
    return site_.directories->place(
        {.table = testing::table(), .bucket = bucket(number), .has_state = has_state, .is_new = is_new});
  }
  // Makes a log with `records` rows; its directory.
  std::string make(int32_t number, int records = 1) {
    LogDirectory* directory = place(number).value();
    auto log = site_.run(Log::open(*directory, site_.loop(), spec(*directory, number))).value();
    for (int i = 0; i < records; ++i) site_.run(log->append_as_leader(batch({}))).value();
    site_.close(std::move(log));
    return directory->path();
  }
  int64_t rows_of(int32_t number) {
    LogDirectory* directory = place(number, false, false).value();
    auto log = site_.run(Log::open(*directory, site_.loop(), spec(*directory, number))).value();
    const int64_t rows = log->end_offset().value;
    site_.close(std::move(log));
    return rows;
  }
  static LogSpec spec(const LogDirectory& directory, int32_t number) {
    return {bucket(number), directory.bucket_path(testing::table(), bucket(number)), {}};
  }

  SimSite site_{1};
};

// A new log goes where the fewest of its kind are; one that is there stays where it is.
TEST_F(Directories, SpreadLogs) {
  EXPECT_EQ(place(0, true).value()->path(), "/a");
  EXPECT_EQ(place(1).value()->path(), "/b");
  EXPECT_EQ(place(2).value()->path(), "/a");
  EXPECT_EQ(place(3, true).value()->path(), "/b") << "/a has the only state";
  EXPECT_EQ(place(4).value()->path(), "/a");
  EXPECT_EQ(place(2).value()->path(), "/a");
  site_.directories->all()[1]->take_offline(make_error(ErrorCode::kLogStorage, "the disk is broken"));
  EXPECT_EQ(place(5).value()->path(), "/a");
  EXPECT_EQ(place(1).value()->path(), "/b");
  EXPECT_FALSE(site_.directories->offline().has_value());
  for (const auto& directory : site_.directories->all())
    directory->take_offline(make_error(ErrorCode::kLogStorage, "all are"));
  EXPECT_TRUE(site_.directories->offline().has_value());
}

// One that can't be opened is left out. What it may have is not made anew, and the server says that it lost
// something, until all is there again.
TEST_F(Directories, OneIsOffline) {
  ASSERT_EQ(make(0, 2), "/a");
  ASSERT_EQ(make(1, 3), "/b");
  const model::ServerLife before = life();
  site_.stop(true);
  site_.disk().break_directory("/b");
  site_.boot();
  ASSERT_EQ(site_.directories->missing().size(), 1u);
  EXPECT_EQ(site_.directories->missing()[0].path, "/b");
  EXPECT_FALSE(is_intact(before));
  EXPECT_EQ(rows_of(0), 2);
  const auto refused = place(1, false, false);
  ASSERT_EQ(refused.code(), ErrorCode::kLogStorage);
  EXPECT_THAT(refused.error().message, HasSubstr("/b"));
  EXPECT_EQ(make(2), "/a");

  const model::ServerLife without = life();
  site_.stop(true);
  site_.disk().break_directory("");
  site_.boot();
  EXPECT_EQ(rows_of(1), 3);
  EXPECT_TRUE(is_intact(without));
}

// A server that has lost a directory, or has an empty one in its place, must not pass for one that has all.
// One that got another, or was killed, has.
TEST_F(Directories, KnowWhoIsMissing) {
  model::ServerLife before = life();
  site_.crash(Crash::kProcess, nullptr);
  site_.boot();
  EXPECT_TRUE(is_intact(before));
  before = life();
  restart({"/a", "/b", "/c"});
  EXPECT_TRUE(is_intact(before));
  before = life();
  restart({"/c", "/a"});
  EXPECT_FALSE(is_intact(before));
  before = life();
  restart({"/a", "/c"});
  EXPECT_TRUE(is_intact(before));
  before = life();
  restart({"/a", "/d"});
  EXPECT_FALSE(is_intact(before));
  before = life();
  restart({"/a"});
  EXPECT_FALSE(is_intact(before));
}

// A directory that comes back has an older copy of what was made anew meanwhile: that is set aside.
TEST_F(Directories, OldCopiesAreSetAside) {
  ASSERT_EQ(make(0, 5), "/a");
  restart({"/b"});
  ASSERT_EQ(make(0, 2), "/b");
  restart({"/a", "/b"});
  EXPECT_EQ(site_.directories->find(bucket(0))->path(), "/b");
  EXPECT_EQ(rows_of(0), 2);
  EXPECT_EQ(site_.directories->all()[0]->remove_set_aside(model::Timestamp(0)).value(), 1u);
}

// Without any there is no start; and none when one of them is another's, or a copy.
TEST_F(Directories, RefuseTheStart) {
  const Buffer identity = site_.runtime->disk().read_file("/a/disk.properties").value();
  auto open = [this](std::vector<std::string> paths, int32_t server) {
    return DataDirectories::open(*site_.runtime, *site_.files, {std::move(paths), model::ServerId(server)});
  };
  EXPECT_EQ(open({"/c", "/b"}, 0).code(), ErrorCode::kInvalidConfig) << "this server has it";
  site_.directories.reset();
  EXPECT_EQ(open({"/c", "/b"}, 1).code(), ErrorCode::kInvalidConfig) << "of server 0";
  ASSERT_TRUE(site_.runtime->disk().create_directories("/copy").ok());
  ASSERT_TRUE(site_.runtime->disk().replace_file("/copy/disk.properties", identity).ok());
  const auto copy = open({"/a", "/copy"}, 0);
  ASSERT_EQ(copy.code(), ErrorCode::kInvalidConfig);
  EXPECT_THAT(copy.error().message, HasSubstr("disk.id"));
  site_.disk().break_directory("/a");
  EXPECT_EQ(open({"/a", "/a/b"}, 0).code(), ErrorCode::kLogStorage);
}

}  // namespace
}  // namespace strom::log
