// The contract of fs::FileSystem, for every implementation and protocol. MinIO and the emulators take part
// when tests/support/s3/minio_server.py or a script of tests/support/stores runs this program.
#include <gmock/gmock.h>

#include "async/join.h"
#include "base/crc32c.h"
#include "objectstore/aws_transport.h"
#include "objectstore/examination.h"
#include "objectstore/fixture_testing.h"

namespace strom::objectstore {
namespace {

using async::Task;
using fs::FileEntry;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

std::string minio_endpoint() { return process_environment("STROM_TEST_S3_ENDPOINT"); }

std::string emulator_options() { return process_environment("STROM_TEST_STORE_OPTIONS"); }

// A simulated store's name ends in its scheme. A faulty one is stingy too.
std::vector<std::string> implementations() {
  std::vector<std::string> names = {"local", "simulated_disk"};
  for (const ObjectStore& store : kObjectStores) {
    for (const char* variant : {"simulated", "faulty"})
      names.push_back(fmt::format("{}_{}", variant, store.schemes[0]));
  }
  if (!minio_endpoint().empty()) names.emplace_back("minio");
  if (!emulator_options().empty()) names.emplace_back("emulator");
  return names;
}

class Contract : public FileSystemFixture, public ::testing::WithParamInterface<std::string> {
 protected:
  Contract() {
    const std::string& name = GetParam();
    if (const auto kind = store_kind_of(name.substr(name.find('_') + 1) + ":")) {
      open_simulated(SimulatedStore::config(*kind));
      store_->is_stingy = name.starts_with("faulty");
      if (store_->is_stingy) store_->inject_random_faults(15);
      return;
    }
    test_ = async::make_test_runtime(name == "simulated_disk" ? "simulated" : "system", 1);
    if (is_real()) {
      files_ = name == "minio" ? open_minio() : open_emulator();
    } else {
      files_ = fs::open_file_system(runtime(), local("remote")).value();
    }
  }

  static bool is_real() { return GetParam() == "minio" || GetParam() == "emulator"; }

  std::unique_ptr<fs::FileSystem> open_real(const std::vector<OptionSetting>& settings) {
    const Options options = Options::from_settings(settings).value();
    const Config config =
        Config::from(options, process_environment, Config::kind_in_use(options).value()).value();
    return S3FileSystem::open(runtime(), options.get(option::kRemoteDataDir), config,
                              make_aws_transport(config).value())
        .value();
  }

  std::unique_ptr<fs::FileSystem> open_emulator() {
    std::vector<OptionSetting> settings = parse_option_lines(emulator_options(), "emulator").value();
    std::ranges::find(settings, "remote.data.dir", &OptionSetting::key)->value +=
        fmt::format("/{:x}", runtime().random());
    return open_real(settings);
  }

  std::unique_ptr<fs::FileSystem> open_minio() {
    const std::vector<OptionSetting> settings = {
        {"remote.data.dir",
         fmt::format("{}/{:x}", process_environment("STROM_TEST_S3_ROOT"), runtime().random())},
        {"s3.endpoint", minio_endpoint()},
        {"s3.assumed.role.sts.endpoint", minio_endpoint()},
        {"s3.access-key", process_environment("STROM_TEST_S3_ACCESS_KEY")},
        {"s3.secret-key", process_environment("STROM_TEST_S3_SECRET_KEY")}};
    return open_real(settings);
  }

  // Two and a half parts.
  size_t large() const { return is_real() ? 20 << 20 : 5 << 19; }
  Buffer range(uint64_t offset, uint64_t length) {
    return run(files_->read_range(loop(), path("f"), offset, length)).value();
  }
};
INSTANTIATE_TEST_SUITE_P(FileSystems, Contract, ::testing::ValuesIn(implementations()),
                         [](const auto& info) { return info.param; });

TEST_P(Contract, WritesReplacesAndRemoves) {
  EXPECT_TRUE(run(files_->verify(loop())).ok());
  EXPECT_EQ(read("a/b").value(), std::nullopt);
  for (const char* text : {"one", "three", ""}) {
    write("a/b", text).value();
    EXPECT_EQ(read("a/b").value(), buffer_of(text));
  }
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(run(files_->remove(loop(), path("a/b"))).ok());
  EXPECT_EQ(read("a/b").value(), std::nullopt);
}

// With remote.data.dirs, a table's directory may be on other storage than the root.
TEST_P(Contract, ReportsTheFreeSpaceOfTheGivenDirectory) {
  const uint64_t on_disk = run(files_->free_bytes(loop(), local("other/table"))).value();
  EXPECT_LT(on_disk, UINT64_MAX);
  EXPECT_GT(on_disk, 0U);
  EXPECT_FALSE(runtime().disk().exists(local("other")));
  if (is_object_uri(files_->root()))
    EXPECT_EQ(run(files_->free_bytes(loop(), path("table"))).value(), UINT64_MAX);
}

TEST_P(Contract, ListsOneLevelByName) {
  const int64_t before = runtime().clock().wall_ms();
  for (const char* name : {"d/b/deep/x", "d/b-1", "d/a", "d2/other"}) write(name, "12345").value();
  const auto entries = list("d");
  ASSERT_THAT(entries, ElementsAre(FileEntry{"a", 5}, FileEntry{"b", 0, true}, FileEntry{"b-1", 5}));
  EXPECT_GE(entries[0].modified_ms, before - 1000);  // a store may round to seconds
  EXPECT_LE(entries[0].modified_ms, runtime().clock().wall_ms());
  EXPECT_THAT(list("missing"), IsEmpty());
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(run(files_->remove_all(loop(), path("d"))).ok());
  EXPECT_THAT(list(""), ElementsAre(FileEntry{"d2", 0, true}));
}

TEST_P(Contract, ListsATreeAndTheFilesAfterAName) {
  for (const char* name : {"d/b/deep/x", "d/b-1", "d/a +", "d2/other"}) write(name, "12345").value();
  EXPECT_THAT(run(files_->list_tree(loop(), path("d"))).value(),
              ElementsAre(FileEntry{"a +", 5}, FileEntry{"b-1", 5}, FileEntry{"b/deep/x", 5}));
  EXPECT_THAT(run(files_->list_tree(loop(), path("missing"))).value(), IsEmpty());
  EXPECT_THAT(run(files_->list_after(loop(), path("d"), "a +")).value(), ElementsAre(FileEntry{"b-1", 5}));
  EXPECT_THAT(run(files_->list_after(loop(), path("d"), "c")).value(), IsEmpty());
  run(files_->remove_known(loop(), path("d2"), {"absent", "other"})).value();
  EXPECT_THAT(list(""), ElementsAre(FileEntry{"d", 0, true}));
}

TEST_P(Contract, KeepsSpecialCharactersInNames) {
  for (const std::string name : {"dt=1$eu", "a b+c", "100%25", "<&>\"'", "?#", "größe"}) {
    const std::string nested = fmt::format("{0}/{0}", name);
    write(nested, name).value();
    EXPECT_EQ(read(nested).value(), buffer_of(name));
    EXPECT_THAT(list(""), ElementsAre(FileEntry{name, 0, true}));
    EXPECT_THAT(list(name), ElementsAre(FileEntry{name, name.size()}));
    run(files_->remove_all(loop(), path(name))).value();
  }
}

TEST_P(Contract, ListsAndRemovesMoreThanOnePage) {
  std::vector<std::string> names(1050);
  for (size_t i = 0; i < names.size(); ++i) names[i] = fmt::format("{:04}", i);
  const auto write_one = [this](const std::string& name) {
    return files_->write(loop(), path("many/" + name), {});
  };
  for (const Status& written : run(async::for_each(loop(), names, 16, write_one))) written.value();
  std::vector<std::string> listed;
  for (const FileEntry& entry : list("many")) listed.push_back(entry.name);
  EXPECT_EQ(listed, names);
  EXPECT_EQ(run(files_->list_tree(loop(), path("many"))).value().size(), names.size());
  EXPECT_EQ(run(files_->list_after(loop(), path("many"), "0009")).value().size(), names.size() - 10);
  run(files_->remove_all(loop(), path("many"))).value();
  EXPECT_THAT(list("many"), IsEmpty());
}

TEST_P(Contract, ReadsRanges) {
  EXPECT_EQ(run(files_->read_range(loop(), path("f"), 0, 1)).code(), ErrorCode::kStorage);
  write("f", "0123456789").value();
  EXPECT_EQ(range(2, 3), buffer_of("234"));
  EXPECT_EQ(range(0, 10), buffer_of("0123456789"));
  EXPECT_EQ(range(8, UINT64_MAX), buffer_of("89"));
  EXPECT_THAT(range(3, 0), IsEmpty());
  EXPECT_THAT(range(10, 1), IsEmpty());
  EXPECT_THAT(range(UINT64_MAX, 5), IsEmpty());
}

TEST_P(Contract, CopiesFilesOfEverySize) {
  for (const size_t size : {size_t{0}, size_t{1}, large() / 5 * 2, large()}) {
    const Buffer content = pattern(size);
    const fs::Content expected{size, crc32c(content)};
    runtime().disk().replace_file(local("source"), content).value();
    EXPECT_EQ(run(files_->upload(loop(), {local("source"), path("f")})).value(), expected);
    EXPECT_EQ(run(files_->download(loop(), {path("f"), local("new/copy")})).value(), expected);
    EXPECT_EQ(fs::content_of(runtime().disk(), local("new/copy")).value(), expected);
    EXPECT_TRUE(read("f").value() == content);
    EXPECT_EQ(crc32c(range(size / 3, size)), crc32c(ByteView(content).subspan(size / 3)));
    const Slice rest = run(files_->read_into(loop(), path("f"), size / 3, SharedBuffer(size))).value();
    EXPECT_EQ(crc32c(rest.view()), crc32c(ByteView(content).subspan(size / 3)));
  }
  const auto missing = run(files_->download(loop(), {path("missing"), local("new/other")}));
  ASSERT_EQ(missing.code(), ErrorCode::kStorage);
  EXPECT_THAT(missing.error().message, HasSubstr(path("missing")));
  EXPECT_EQ(runtime().disk().list(local("new")).value().size(), 1U);
  EXPECT_EQ(run(files_->upload(loop(), {local("missing"), path("g")})).code(), ErrorCode::kStorage);
}

TEST_P(Contract, ExactlyOneCreatorWins) {
  for (int round = 0; round < 10; ++round) {
    const std::string name = fmt::format("locks/{}", round);
    const auto create = [&](uint8_t writer) { return files_->create(loop(), path(name), {writer}); };
    const auto created = run(async::for_each(loop(), std::vector<uint8_t>{0, 1}, 2, create));
    ASSERT_NE(created[0].value(), created[1].value());
    EXPECT_EQ(read(name).value(), Buffer{*created[0] ? uint8_t{0} : uint8_t{1}});
    EXPECT_FALSE(run(create(2)).value());
  }
  EXPECT_EQ(list("locks").size(), 10U);
}

TEST_P(Contract, PassesTheExaminationAndKeepsNothingOfIt) {
  const std::vector<StoreCheck> checks = run(examine_store(runtime(), *files_, loop(), files_->root()));
  EXPECT_GE(checks.size(), 5U);
  for (const StoreCheck& check : checks)
    EXPECT_EQ(check.outcome, StoreCheck::Outcome::kPassed) << check.name << ": " << check.message;
  EXPECT_THAT(list(""), IsEmpty());
}

TEST_P(Contract, StartsNothingAfterTheDeadline) {
  const Status late = run(files_->write(loop(), path("f"), {1}, {.at = async::Instant{0}}));
  ASSERT_FALSE(late.ok());
  EXPECT_TRUE(fs::is_transient(late.error()));
  async::StopSource stop;
  stop.request_stop();
  EXPECT_EQ(run(files_->write(loop(), path("f"), {1}, async::Deadline::until_stopped(stop))).code(),
            ErrorCode::kStorage);
  EXPECT_EQ(read("f").value(), std::nullopt);
  EXPECT_TRUE(
      run(files_->write(loop(), path("f"), {1}, async::Deadline::after(loop(), std::chrono::seconds(20))))
          .ok());
}

Task<Status> write_and_cancel(fs::FileSystem& files, async::EventLoop& loop, std::string path) {
  async::StopSource stop;
  auto writing = async::start(
      loop, files.write(loop, std::move(path), pattern(1 << 20), async::Deadline::until_stopped(stop)));
  stop.request_stop();
  co_return co_await writing.join();
}

// A cancelled write may take effect, but only as a whole, and the file system stays usable.
TEST_P(Contract, CancelsARunningCall) {
  const Status cancelled = run(write_and_cancel(*files_, loop(), path("f")));
  EXPECT_THAT(cancelled.code(), ::testing::AnyOf(ErrorCode::kStorage, ErrorCode::kNone));
  const auto content = read("f").value();
  EXPECT_TRUE(content ? *content == pattern(1 << 20) : !cancelled.ok());
  EXPECT_TRUE(write("g", "x").ok());
}

}  // namespace
}  // namespace strom::objectstore
