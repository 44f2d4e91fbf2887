// The probes, and what a missing bucket or a refused login means, on each kind of simulated store.
#include <gmock/gmock.h>

#include "objectstore/examination.h"
#include "objectstore/fixture_testing.h"

namespace strom::objectstore {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using Condition = SimulatedStore::Condition;
using Fault = SimulatedStore::Fault;
using namespace std::chrono_literals;

async::Task<bool> recheck_once(S3FileSystem& files, async::EventLoop& loop) {
  async::StopSource stop;
  co_await files.recheck(loop, stop);
  co_return true;
}

class EveryStore : public FileSystemFixture, public ::testing::WithParamInterface<ObjectStore> {
 protected:
  EveryStore() { open_simulated(SimulatedStore::config(GetParam().kind)); }
  Result<bool> create(std::string_view name) { return run(files_->create(loop(), path(name), {1})); }
  Result<fs::Content> upload(size_t size) {
    runtime().disk().replace_file(local("source"), pattern(size)).value();
    return run(files_->upload(loop(), {local("source"), path("f")}));
  }
  void set_fault(Fault fault) {
    store_->faults = [fault](const Request&) { return fault; };
  }
  std::vector<std::string> examined(StoreCheck::Outcome outcome) {
    std::vector<std::string> names;
    for (const StoreCheck& check : run(examine_store(runtime(), *files_, loop(), files_->root()))) {
      if (check.outcome == outcome) names.push_back(check.name);
    }
    return names;
  }
};
INSTANTIATE_TEST_SUITE_P(Probes, EveryStore, ::testing::ValuesIn(kObjectStores),
                         [](const auto& info) { return std::string(info.param.schemes[0]); });

TEST_P(EveryStore, RefusesCreatesButNotWritesWithoutTheCondition) {
  for (const auto& [condition, word] :
       {std::pair(Condition::kIgnored, "ignores"), {Condition::kRejected, "rejects"}}) {
    open_simulated(SimulatedStore::config(GetParam().kind));
    store_->condition = condition;
    write("f", "kept").value();
    const Result<bool> refused = create("f");
    ASSERT_EQ(refused.code(), ErrorCode::kInvalidConfig);
    EXPECT_THAT(refused.error().message,
                HasSubstr(fmt::format("{} {} conditional writes", files_->root(), word)));
    EXPECT_EQ(read("f").value(), buffer_of("kept"));
    EXPECT_THAT(store_->keys(), ElementsAre("root/f"));
    EXPECT_THAT(object_files().weaknesses(), ElementsAre(refused.error().message));
    EXPECT_THAT(examined(StoreCheck::Outcome::kFailed), ElementsAre("conditional-writes"));
  }
}

TEST_P(EveryStore, NoticesAChangedBucketWithinAnHourAndItsRepairWithinAMinute) {
  ASSERT_TRUE(create("a").value());
  store_->requests.clear();
  advance(58min);
  run(recheck_once(object_files(), loop()));
  ASSERT_TRUE(create("b").value());
  EXPECT_EQ(store_->requests.size(), 1U);
  store_->condition = Condition::kIgnored;
  advance(2min);
  run(recheck_once(object_files(), loop()));
  EXPECT_EQ(object_files().weaknesses().size(), 1U);
  EXPECT_EQ(create("c").code(), ErrorCode::kInvalidConfig);
  store_->condition = Condition::kHonoured;
  advance(1min);
  run(recheck_once(object_files(), loop()));
  EXPECT_THAT(object_files().weaknesses(), IsEmpty());
  EXPECT_TRUE(create("c").value());
  // Without the background check, a create probes.
  store_->condition = Condition::kIgnored;
  advance(1h);
  EXPECT_EQ(create("c").code(), ErrorCode::kInvalidConfig);
}

TEST_P(EveryStore, AProbeWithoutAResponseKeepsTheLastResult) {
  set_fault(Fault::kThrottled);
  EXPECT_EQ(create("a").code(), ErrorCode::kRequestTimeOut);
  set_fault(Fault::kNone);
  ASSERT_TRUE(create("a").value());
  advance(2h);
  store_->faults = [](const Request& request) {
    return request.target.contains(kProbePrefix) ? Fault::kThrottled : Fault::kNone;
  };
  EXPECT_TRUE(create("b").value());
  EXPECT_FALSE(create("b").value());
  EXPECT_THAT(object_files().weaknesses(), IsEmpty());
}

TEST_P(EveryStore, ARefusedTrialIsNoWeakness) {
  store_->condition = Condition::kIgnored;
  EXPECT_EQ(run(object_files().try_conditional_writes(loop(), files_->root(), {})).code(),
            ErrorCode::kInvalidConfig);
  EXPECT_THAT(object_files().weaknesses(), IsEmpty());
  store_->condition = Condition::kHonoured;
  EXPECT_TRUE(run(object_files().try_conditional_writes(loop(), files_->root(), {})).ok());
}

// It flips a bit in the bodies that carry a file's bytes.
class DamagingLink final : public Transport {
 public:
  explicit DamagingLink(std::shared_ptr<SimulatedStore> store) : store_(std::move(store)) {}
  Cancel send(Request request, Done<Response> done) override {
    if (request.body.size() >= 1000) {
      request.body = Slice::copy(request.body.view());
      request.body.writable()[999] ^= 1;
    }
    return store_->send(std::move(request), std::move(done));
  }
  void find_credentials(Done<Credentials> done) override { store_->find_credentials(std::move(done)); }

 private:
  const std::shared_ptr<SimulatedStore> store_;
};

TEST_P(EveryStore, NoDamagedUploadIsStoredWhicheverChecksumTheStoreVerifies) {
  for (const Checksum checksum : std::vector(store_->verified)) {
    SCOPED_TRACE(checksum_name(checksum));
    store_->verified = {checksum};
    const Config config = SimulatedStore::config(GetParam().kind);
    files_ =
        S3FileSystem::open(runtime(), config.roots[0].uri(), config, std::make_shared<DamagingLink>(store_))
            .value();
    EXPECT_EQ(run(files_->write(loop(), path("f"), pattern(1000))).code(), ErrorCode::kStorage);
    EXPECT_EQ(run(files_->create(loop(), path("f"), pattern(1000))).code(), ErrorCode::kStorage);
    EXPECT_EQ(upload(5 << 19).code(), ErrorCode::kStorage);
    EXPECT_THAT(store_->keys(), IsEmpty());
  }
}

TEST_P(EveryStore, AStoreThatVerifiesNoChecksumIsUsedWithAWarning) {
  store_->verified.clear();
  write("f", "x").value();
  EXPECT_THAT(store_->keys(), ElementsAre("root/f"));
  EXPECT_THAT(examined(StoreCheck::Outcome::kWarning), ElementsAre("checksums"));
}

TEST_P(EveryStore, AMissingBucketIsAnOutage) {
  write("f", "x").value();
  store_->has_bucket = false;
  EXPECT_EQ(read("f").code(), ErrorCode::kRequestTimeOut);
  EXPECT_EQ(run(files_->read_range(loop(), path("f"), 0, 1)).code(), ErrorCode::kRequestTimeOut);
  EXPECT_EQ(run(files_->download(loop(), {path("f"), local("copy")})).code(), ErrorCode::kRequestTimeOut);
  EXPECT_FALSE(run(files_->remove(loop(), path("f"))).ok());
  EXPECT_FALSE(run(files_->list(loop(), path(""))).ok());
  EXPECT_THAT(create("g").error().message, HasSubstr("remote.data.dir"));
  EXPECT_THAT(object_files().weaknesses(), IsEmpty());
  EXPECT_THAT(examined(StoreCheck::Outcome::kFailed), ElementsAre("access"));
  store_->has_bucket = true;
  EXPECT_EQ(read("f").value(), buffer_of("x"));
}

// Whichever response is lost, the call succeeds and the store has the right bytes.
TEST_P(EveryStore, SurvivesTheLossOfEachResponse) {
  for (size_t lost = 0; lost < 16; ++lost) {
    SCOPED_TRACE(lost);
    Config config = SimulatedStore::config(GetParam().kind);
    config.part_bytes = 16;
    open_simulated(config);
    store_->faults = [sent = size_t{0}, lost](const Request&) mutable {
      return sent++ == lost ? Fault::kResponseLost : Fault::kNone;
    };
    EXPECT_TRUE(create("a").value());
    const size_t size = lost % 2 == 0 ? 48 : 41;
    ASSERT_TRUE(upload(size).ok());
    EXPECT_EQ(*store_->find("root/f"), pattern(size));
    EXPECT_THAT(store_->keys(), ElementsAre("root/a", "root/f"));
  }
}

TEST_P(EveryStore, AnInterruptedExaminationDeletesItsFiles) {
  const std::atomic<bool> interrupted = true;
  const auto checks = run(examine_store(runtime(), *files_, loop(), files_->root(), &interrupted));
  ASSERT_EQ(checks.size(), 3U);
  EXPECT_EQ(checks.back().name, "deletion");
  EXPECT_THAT(store_->keys(), IsEmpty());
}

TEST_P(EveryStore, ListsAcrossSmallAndEmptyPages) {
  Config config = SimulatedStore::config(GetParam().kind);
  config.page_files = kExaminedPageFiles;
  open_simulated(config);
  store_->is_stingy = true;
  EXPECT_THAT(examined(StoreCheck::Outcome::kFailed), IsEmpty());
  EXPECT_THAT(store_->keys(), IsEmpty());
}

using ReportedCrc = FileSystemFixture;

TEST_F(ReportedCrc, ReplacesMd5ForPartsUnlessTheStoreReportsNone) {
  for (const bool reports : {true, false}) {
    open_simulated(SimulatedStore::config(StoreKind::kOss));
    store_->is_stingy = !reports;
    runtime().disk().replace_file(local("source"), pattern(5 << 19)).value();
    run(files_->upload(loop(), {local("source"), path("first")})).value();
    store_->requests.clear();
    run(files_->upload(loop(), {local("source"), path("f")})).value();
    const auto has_md5 = [](const Request& request) { return request.headers.contains("content-md5"); };
    EXPECT_EQ(std::ranges::count_if(store_->requests, has_md5), reports ? 0 : 3);
    EXPECT_EQ(store_->requests.size(), 5U);
    EXPECT_TRUE(*store_->find("root/f") == pattern(5 << 19));
  }
}

using HierarchicalNamespace = FileSystemFixture;

TEST_F(HierarchicalNamespace, DirectoriesAreNoFilesAndAreDeletedLast) {
  open_simulated(SimulatedStore::config(StoreKind::kAzure));
  store_->has_namespace = true;
  for (const char* name : {"d/a/b/x", "d/a-1/y", "e/x", "e/other"}) write(name, "1").value();
  EXPECT_THAT(run(files_->list_tree(loop(), path("d"))).value(),
              ElementsAre(fs::FileEntry{"a-1/y", 1}, fs::FileEntry{"a/b/x", 1}));
  run(files_->remove_all(loop(), path("d"))).value();
  run(files_->remove_known(loop(), path("e"), {"x"})).value();
  EXPECT_THAT(store_->keys(), ElementsAre("root", "root/e", "root/e/other"));
  run(files_->remove_known(loop(), path("e"), {"other"})).value();
  EXPECT_THAT(store_->keys(), ElementsAre("root"));
}

}  // namespace
}  // namespace strom::objectstore
