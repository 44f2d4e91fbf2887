// A flipped bit or a cut in every kind of file of a data directory: what can be rebuilt is rebuilt, what
// can't be trusted is not served, and other logs don't notice (INV-8). Two logs on a simulated machine are
// damaged in one place, again and again from the same image of the disk.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "log/log_testing.h"

namespace strom::log {
namespace {

using async::OpenMode;
using model::Offset;
using testing::fill_ids;
using testing::headers_of;
using testing::kNoBound;
using testing::numbers;
using testing::read_ids;
using testing::SimSite;
using testing::small_segments;
using testing::try_append;

constexpr int64_t kBatches = 36;  // in each log; batch n is of writer n, and has offset n
constexpr int64_t kSynced = 30;   // in the image of a crash

using Image = std::map<std::string, Buffer>;

std::unique_ptr<async::Disk> disk_of(SimSite& site) {
  return site.disk().open_for(std::make_shared<bool>(false));
}

// The files that an orderly stop, or a crash, leaves.
Image make_image(bool clean) {
  SimSite site(1, small_segments());
  std::vector<std::unique_ptr<Log>> logs;
  for (int32_t number : {0, 1}) logs.push_back(site.log(number));
  for (auto& log : logs) fill_ids(site, *log, 0, kSynced);
  for (auto& log : logs) site.run(log->flush()).value();
  site.run(site.directory->checkpoint_recovery_points(site.loop())).value();
  site.run(site.directory->checkpoint_high_watermarks(site.loop())).value();
  for (auto& log : logs) fill_ids(site, *log, kSynced, kBatches);
  if (!clean) site.machine.crash(async::Crash::kProcess);
  for (auto& log : logs) {
    Status closed = site.run(log->close());
    EXPECT_EQ(closed.ok(), clean);
  }
  logs.clear();
  site.stop(clean);
  Image image;
  for (const std::string& path : site.disk().files()) image[path] = disk_of(site)->read_file(path).value();
  return image;
}

// A machine with the image on its disk.
std::unique_ptr<SimSite> machine_with(const Image& image) {
  auto site = std::make_unique<SimSite>(1, small_segments());
  site->crash(async::Crash::kReboot, nullptr);  // not the machine that made the image
  auto disk = disk_of(*site);
  disk->remove_all("/data").value();
  for (const auto& [path, content] : image) {
    disk->create_directories(async::parent_path(path)).value();
    disk->open(path, OpenMode::kCreate).value()->write(0, content).value();
  }
  return site;
}

// Every read of one batch: the right batch, or an error of the segment. The offsets that could be read.
std::vector<int64_t> readable(SimSite& site, Log& log) {
  std::vector<int64_t> found;
  for (Offset from = log.start_offset(); from < log.end_offset(); from = from.next()) {
    auto read =
        site.run(log.read({.from = from, .upper_bound = kNoBound, .max_bytes = 1, .check_crc = true}));
    if (!read.ok()) {
      EXPECT_EQ(read.code(), ErrorCode::kLogStorage) << read.error().message;
      continue;
    }
    for (const auto& header : headers_of(read->records))
      EXPECT_EQ(header.writer.value, header.base_offset.value);
    found.push_back(read->base_offset.value);
  }
  return found;
}

void scrub(SimSite& site, Log& log) {
  for (ScrubStep step; !step.done;) step = site.run(log.scrub(step, 300)).value();
}

// Nothing is missing: rows, writers, timestamps; and the log goes on.
void expect_whole(SimSite& site, int32_t number) {
  auto log = site.log(number);
  ASSERT_EQ(log->end_offset(), Offset(kBatches));
  EXPECT_EQ(read_ids(site, *log).value(), numbers(0, kBatches));
  EXPECT_TRUE(try_append(site, *log, kBatches - 1)->duplicate);
  EXPECT_TRUE(try_append(site, *log, 0)->duplicate);
  for (int64_t offset : {int64_t{0}, kBatches / 2, kBatches - 1}) {
    auto batch =
        site.run(log->read({.from = Offset(offset), .upper_bound = kNoBound, .max_bytes = 1})).value();
    const auto timestamp = headers_of(batch.records).front().commit_timestamp;
    const auto first = site.run(log->offset_for_timestamp(timestamp)).value();
    ASSERT_TRUE(first.has_value());
    EXPECT_LE(*first, Offset(offset));
    auto there = site.run(log->read({.from = *first, .upper_bound = kNoBound, .max_bytes = 1})).value();
    EXPECT_EQ(headers_of(there.records).front().commit_timestamp, timestamp);
  }
  const AppendResult next = try_append(site, *log, kBatches).value();
  EXPECT_EQ(next.base_offset, Offset(kBatches));
  EXPECT_LE(next.timestamp, model::Timestamp(site.world.clock().wall_ms()));
  site.close(std::move(log));
}

// What a damaged segment may cost: the segment, or what was not synced when the process died.
void expect_honest(SimSite& site, bool clean) {
  auto log = site.open(0);
  if (!log.ok()) {
    EXPECT_EQ(log.code(), ErrorCode::kLogStorage);
    EXPECT_THAT(log.error().message, ::testing::HasSubstr("/data/db/t-7/log-0"));
    return;
  }
  EXPECT_GE((*log)->end_offset(), Offset(clean ? kBatches : kSynced));
  scrub(site, **log);
  const std::optional<Error> known = (*log)->error();
  const std::vector<int64_t> found = readable(site, **log);
  // The scrub has found what the reads met, unless it lies in the segment that is written to.
  const Offset active = (*log)->segments().back().base_offset;
  const bool closed_whole =
      found.size() >= static_cast<size_t>(active.value) &&
      std::ranges::equal(numbers(0, active.value), std::span(found).first(active.value));
  EXPECT_EQ(known.has_value(), !closed_whole);
  EXPECT_EQ((*log)->damaged_segments() > 0, (*log)->error().has_value());
  (void)site.run((*log)->close());
}

struct Change {
  std::string what;
  Buffer content;
};

// One flipped bit in every byte of small files, and in the first header of larger ones; further on in every
// seventh byte. Then cuts.
std::vector<Change> changes_of(const Buffer& whole) {
  constexpr size_t kEveryByte = 64;
  std::vector<Change> changes;
  const bool small = whole.size() < 700;
  for (size_t at = 0; at < whole.size(); at += small || at < kEveryByte ? 1 : 7) {
    Buffer damaged = whole;
    damaged[at] ^= static_cast<uint8_t>(1 << (at % 8));
    changes.push_back({fmt::format("bit {} of byte {}", at % 8, at), std::move(damaged)});
  }
  for (size_t size = 0; size < whole.size(); size += small ? 5 : 41) {
    changes.push_back({fmt::format("cut to {} of {} bytes", size, whole.size()),
                       Buffer(whole.begin(), whole.begin() + static_cast<ptrdiff_t>(size))});
  }
  return changes;
}

class LogDamage : public ::testing::TestWithParam<bool> {
 protected:
  // Every change of every file whose name ends so. `expect` looks at log 0; log 1 is always whole.
  void damage(std::string_view ending, const std::function<void(SimSite&)>& expect) {
    const Image image = make_image(GetParam());
    size_t files = 0;
    for (const auto& [path, content] : image) {
      if (!path.ends_with(ending) || path.contains("/log-1/")) continue;
      ++files;
      for (Change& change : changes_of(content)) {
        SCOPED_TRACE(fmt::format("{}: {}", path, change.what));
        Image damaged = image;
        damaged[path] = std::move(change.content);
        auto site = machine_with(damaged);
        site->boot();
        expect(*site);
        expect_whole(*site, 1);
        if (HasFailure()) return;
      }
    }
    EXPECT_GT(files, 0u);
  }
};

INSTANTIATE_TEST_SUITE_P(Starts, LogDamage, ::testing::Bool(),
                         [](const auto& info) { return info.param ? "AfterAStop" : "AfterACrash"; });

TEST_P(LogDamage, Segments) {
  damage(".log", [](SimSite& site) { expect_honest(site, GetParam()); });
}

TEST_P(LogDamage, OffsetIndexes) {
  damage(".index", [](SimSite& site) { expect_whole(site, 0); });
}

TEST_P(LogDamage, TimeIndexes) {
  damage(".timeindex", [](SimSite& site) { expect_whole(site, 0); });
}

TEST_P(LogDamage, WriterSnapshots) {
  damage(".writer_snapshot", [](SimSite& site) { expect_whole(site, 0); });
}

TEST_P(LogDamage, Checkpoints) {
  damage("-checkpoint", [](SimSite& site) { expect_whole(site, 0); });
}

// A log whose segments are gone says so, unless the newest was never synced.
TEST_P(LogDamage, MissingSegments) {
  const Image image = make_image(GetParam());
  for (const char* gone : {".log", "/00000000000000000030.log"}) {
    SCOPED_TRACE(gone);
    Image damaged = image;
    std::erase_if(damaged, [&](const auto& file) {
      return file.first.contains("/log-0/") && file.first.ends_with(gone);
    });
    ASSERT_LT(damaged.size(), image.size());
    auto site = machine_with(damaged);
    site->boot();
    auto log = site->open(0);
    EXPECT_EQ(log.ok(), !GetParam() && std::string_view(gone) != ".log");
    if (log.ok()) {
      EXPECT_EQ((*log)->end_offset(), Offset(kSynced));
      site->close(std::move(*log));
    }
    expect_whole(*site, 1);
  }
}

// Without the marker everything is checked, and found whole (D-10).
TEST_P(LogDamage, MissingFiles) {
  const Image image = make_image(GetParam());
  for (const auto& [path, content] : image) {
    if (path.ends_with(".log") || path.contains("/log-1/")) continue;
    SCOPED_TRACE(path);
    Image damaged = image;
    damaged.erase(path);
    auto site = machine_with(damaged);
    site->boot();
    EXPECT_EQ(site->directory->started_clean(), GetParam() && !path.ends_with(".fluss_cleanshutdown"));
    expect_whole(*site, 0);
    expect_whole(*site, 1);
  }
}

// A damaged identity is made anew; one that names another server, or looks like it, stops the start.
TEST_P(LogDamage, DiskProperties) {
  const Image image = make_image(GetParam());
  const std::string path = "/data/disk.properties";
  for (Change& change : changes_of(image.at(path))) {
    SCOPED_TRACE(change.what);
    Image damaged = image;
    damaged[path] = std::move(change.content);
    auto site = machine_with(damaged);
    site->runtime = site->machine.boot();
    site->files = std::make_unique<FileCache>(site->runtime->disk(), 8);
    auto opened = DataDirectories::open(*site->runtime, *site->files, {{"/data"}, model::ServerId(0)});
    if (opened.ok()) {
      site->directories = std::move(*opened);
      site->directory = site->directories->all().front().get();
      expect_whole(*site, 0);
    } else {
      EXPECT_THAT(opened.error().message, ::testing::HasSubstr("disk.properties belongs to server"));
    }
  }
}

}  // namespace
}  // namespace strom::log
