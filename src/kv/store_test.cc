// The contract of Store, held by RocksDB and by the simulator's stores alike.
#include "kv/store.h"

#include <atomic>
#include <future>
#include <random>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "kv/store_testing.h"

namespace strom::kv {
namespace {

using testing::apply;
using testing::Changelog;
using ::testing::ElementsAre;
using ::testing::IsEmpty;
using testing::read;
using testing::rows_of;

class StoreContract : public ::testing::TestWithParam<std::string> {
 protected:
  testing::StoreSite site_{GetParam()};
  Changelog log_;

  // A store that has flushed [0, end) and is closed.
  void make_store(int64_t end) {
    auto store = site_.open();
    ASSERT_TRUE(log_.apply(*store, 0, end).ok());
    ASSERT_TRUE(store->flush().ok());
  }
};

INSTANTIATE_TEST_SUITE_P(Kinds, StoreContract, ::testing::Values("rocksdb", "memory"),
                         [](const auto& info) { return info.param; });

StateMark at(int64_t offset) { return {.applied = model::Offset(offset)}; }

std::vector<std::string> texts(const StoredValues& values) {
  std::vector<std::string> texts;
  for (const auto& value : values) texts.push_back(value ? to_string(value->view()) : "none");
  return texts;
}

// Values come in the order of the keys asked for, also the same key twice, a removed and an unknown one.
TEST_P(StoreContract, GivesWhatWasWritten) {
  const auto store = site_.open();
  const StoreChange changes[] = {{as_bytes("b"), as_bytes("2")},
                                 {as_bytes("a"), as_bytes("1")},
                                 {as_bytes("c"), as_bytes("3")},
                                 {as_bytes("a"), as_bytes("one")}};
  ASSERT_TRUE(apply(*store, changes, at(4)).ok());
  const StoreChange removal[] = {{as_bytes("c"), std::nullopt}};
  ASSERT_TRUE(apply(*store, removal, at(5)).ok());
  const HashedKey keys[] = {as_bytes("c"), as_bytes("a"), as_bytes("b"), as_bytes("z"), as_bytes("a")};
  for (const bool flushed : {false, true}) {
    EXPECT_THAT(texts(read(*store, keys)), ElementsAre("none", "one", "2", "none", "one")) << flushed;
    EXPECT_THAT(texts(read(*store, std::span(keys).first(1))), ElementsAre("none"));
    EXPECT_THAT(texts(read(*store, std::span(keys).last(1))), ElementsAre("one"));
    ASSERT_TRUE(store->flush().ok());
  }
  StoredValues cached(5);
  EXPECT_THAT(store->get_cached(keys, cached), IsEmpty());
  EXPECT_THAT(texts(cached), ElementsAre("none", "one", "2", "none", "one"));
  EXPECT_EQ(store->pressure(), 0);
}

// Keys are ordered by their bytes, unsigned; seek() finds the first that is not before a prefix (D-65).
TEST_P(StoreContract, CursorsAreOrderedByBytes) {
  const auto store = site_.open();
  std::vector<StoreChange> changes;
  for (std::string_view key : {"\xff", "\x01\x80", "\x01", "\x7f", "\x01z", "\x10z"})
    changes.push_back({as_bytes(key), as_bytes(key)});
  ASSERT_TRUE(apply(*store, changes, at(6)).ok());
  const auto cursor = store->cursor(CursorUse::kOneCall);
  const auto rest = [&] {
    std::vector<std::string> keys;
    while (cursor->next().value()) keys.push_back(to_string(cursor->key()));
    EXPECT_FALSE(cursor->next().value());
    return keys;
  };
  EXPECT_THAT(rest(), ElementsAre("\x01", "\x01z", "\x01\x80", "\x10z", "\x7f", "\xff"));
  cursor->seek(as_bytes("\x01{"));
  EXPECT_THAT(rest(), ElementsAre("\x01\x80", "\x10z", "\x7f", "\xff"));
}

// A cursor shows the store as it was when it was made, whatever is written and flushed, also after a pause.
TEST_P(StoreContract, CursorsShowOneState) {
  const auto store = site_.open();
  ASSERT_TRUE(log_.apply(*store, 0, 1000).ok());
  auto cursor = store->cursor(CursorUse::kScan);
  ASSERT_TRUE(log_.apply(*store, 1000, 5000).ok());
  ASSERT_TRUE(store->flush().ok());
  EXPECT_EQ(cursor->mark(), log_.mark(1000));
  Changelog::Rows shown;
  while (cursor->next().value()) {
    shown.emplace(to_string(cursor->key()), to_string(cursor->value()));
    if (shown.size() % 7 == 0) cursor->pause();
  }
  cursor->pause();
  EXPECT_FALSE(cursor->next().value());
  EXPECT_EQ(shown, log_.rows(1000));
  cursor.reset();
  EXPECT_EQ(rows_of(*store).value(), log_.rows(5000));
}

// Collects rows, and stops the cursor after some of them.
struct StoppingVisitor final : RowVisitor {
  explicit StoppingVisitor(const StoreCursor& cursor) : cursor(cursor) {}
  bool visit(ByteView value) override {
    found.emplace_back(to_string(cursor.key()), to_string(value));
    return --rows_left > 0;
  }

  const StoreCursor& cursor;
  size_t rows_left = 0;
  std::vector<std::pair<std::string, std::string>> found;
};

// Visits of any length give the rows of a prefix, whether they are in memory or in files, small or large. The
// rounds take a cursor past the point where it reopens its files to bypass the block cache.
TEST_P(StoreContract, VisitsTheRowsOfAPrefix) {
  std::mt19937 random(5);
  const auto store = site_.open();
  std::map<std::string, std::string> rows;
  for (int64_t offset = 1; offset <= 1500; ++offset) {
    const std::string key = fmt::format("{}/common/{}", random() % 12, random() % 90);
    const std::string value(random() % 200 == 0 ? 17'000 : random() % 30,
                            static_cast<char>('a' + offset % 26));
    const StoreChange change{as_bytes(key),
                             random() % 5 == 0 ? std::nullopt : std::optional(as_bytes(value))};
    ASSERT_TRUE(apply(*store, {&change, 1}, at(offset)).ok());
    rows[key] = value;
    if (!change.value) rows.erase(key);
    if (offset % 400 == 0) ASSERT_TRUE(store->flush().ok());
  }
  const auto cursor = store->cursor(CursorUse::kOneCall);
  for (const std::string prefix : {"1", "", "1/", "7/common/8", "x", "0/", "3/d", "11/common/"}) {
    std::vector<std::pair<std::string, std::string>> expected;
    std::ranges::copy_if(rows, std::back_inserter(expected),
                         [&](auto& row) { return row.first.starts_with(prefix); });
    for (int round = 0; round < (prefix.empty() ? 20 : 1); ++round) {
      cursor->seek(as_bytes(prefix));
      StoppingVisitor visitor(*cursor);
      for (bool stopped = true; stopped;) {
        visitor.rows_left = 1 + random() % 200;
        stopped = cursor->visit(as_bytes(prefix), visitor).value();
        ASSERT_EQ(stopped, visitor.rows_left == 0);
      }
      EXPECT_TRUE(visitor.found == expected) << "prefix " << prefix;
    }
  }
  std::vector<std::pair<const std::string, std::string>> backward;
  while (cursor->move_before(as_bytes(backward.empty() ? std::string("x") : backward.back().first)).value())
    backward.emplace_back(to_string(cursor->key()), to_string(cursor->value()));
  EXPECT_TRUE(std::equal(backward.begin(), backward.end(), rows.rbegin(), rows.rend()));
}

// After a kill the store has at least what was flushed, and says exactly from where on the changelog is due.
TEST_P(StoreContract, KeepsWhatWasFlushed) {
  {
    const auto store = site_.open();
    EXPECT_EQ(store->opened_at(), StateMark());
    ASSERT_TRUE(log_.apply(*store, 0, 500).ok());
    ASSERT_TRUE(store->flush().ok());
    ASSERT_TRUE(log_.apply(*store, 500, 520).ok());
  }
  const auto store = site_.open();
  EXPECT_EQ(store->opened_at(), log_.mark(500));
  EXPECT_EQ(rows_of(*store).value(), log_.rows(500));
  EXPECT_TRUE(log_.recover(*store, 900).ok());
}

// A mark that moves without a change of a key is kept, too; offsets without rows are not read again.
TEST_P(StoreContract, KeepsMarksWithoutChanges) {
  make_store(100);
  for (int64_t end = 101; end < 104; ++end) {
    const auto store = site_.open();
    ASSERT_TRUE(apply(*store, {}, log_.mark(end)).ok());
    ASSERT_TRUE(store->flush().ok());
    ASSERT_TRUE(apply(*store, {}, log_.mark(end + 50)).ok());
  }
  EXPECT_EQ(site_.open()->opened_at(), log_.mark(103));
}

// Killed before and after each replacement of the mark, that is around the begin and the end of each flush,
// the store recovers to the same state.
TEST_P(StoreContract, RecoversFromAKillAtEachStepOfAFlush) {
  const Changelog log(2000);  // RocksDB flushes by itself as well
  std::atomic<int> copies = 0;
  auto store = site_.open();
  site_.disk().watch_marks([&](const std::string&, bool) -> Status {
    site_.copy(site_.path(), site_.path(fmt::format("copy-{}", copies++)));
    return {};
  });
  for (int64_t end = 100; end <= 300; end += 100) {
    ASSERT_TRUE(log.apply(*store, end - 100, end).ok());
    ASSERT_TRUE(store->flush().ok());
  }
  store.reset();
  site_.disk().watch_marks(nullptr);
  ASSERT_GE(copies, 3 * 4);
  int kept = 0;
  for (int i = 0; i < copies; ++i) {
    const auto copy = site_.open(fmt::format("copy-{}", i), model::Offset(300));
    kept += copy->opened_at().applied > model::Offset(0);
    EXPECT_TRUE(log.recover(*copy, 300).ok()) << i;
  }
  EXPECT_EQ(kept, copies - 3);  // three come before the first flush has written down what it did
}

// A power loss took the end of the changelog, but not the changes in the store: it is emptied, even when the
// kill came before the flush that wrote them was over.
TEST_P(StoreContract, IsEmptiedWhenTheChangelogIsShorter) {
  {
    const auto store = site_.open();
    site_.disk().watch_marks([&](const std::string&, bool done) -> Status {
      if (done && !site_.disk().exists(site_.path("begun"))) site_.copy(site_.path(), site_.path("begun"));
      return {};
    });
    ASSERT_TRUE(log_.apply(*store, 0, 200).ok());
    ASSERT_TRUE(store->flush().ok());
    site_.disk().watch_marks(nullptr);
  }
  site_.copy(site_.path(), site_.path("shorter"));
  for (const std::string name : {"begun", "shorter"}) {
    const auto store = site_.open(name, model::Offset(199));
    EXPECT_EQ(store->opened_at(), StateMark()) << name;
    EXPECT_TRUE(rows_of(*store).value().empty()) << name;
    EXPECT_TRUE(log_.recover(*store, 199).ok()) << name;
  }
  EXPECT_EQ(site_.open("kv-0", model::Offset(200))->opened_at(), log_.mark(200));
}

// Whichever file is missing, cut or has a flipped bit: what the store gives is right, or it says that it is
// damaged and is empty when it is opened anew.
TEST_P(StoreContract, NeverGivesDamagedRows) {
  make_store(2000);
  std::vector<std::string> files = {"state.mark"};
  for (const async::DirectoryEntry& file : site_.disk().list(site_.path("kv-0/db")).value())
    files.push_back("db/" + file.name);
  int emptied = 0;
  for (const std::string& file : files) {
    for (const std::string damage : {"missing", "cut", "first", "middle", "last"}) {
      SCOPED_TRACE(file + " " + damage);
      ASSERT_TRUE(site_.disk().remove_all(site_.path("copy")).ok());
      site_.copy(site_.path(), site_.path("copy"));
      const std::string path = site_.path("copy/" + file);
      Buffer content = site_.disk().read_file(path).value();
      ASSERT_TRUE(site_.disk().remove(path).ok());
      if (damage == "cut") content.resize(content.size() / 2);
      if (damage == "first" && !content.empty()) content.front() ^= 4;
      if (damage == "middle" && !content.empty()) content[content.size() / 2] ^= 4;
      if (damage == "last" && !content.empty()) content.back() ^= 4;
      if (damage != "missing") ASSERT_TRUE(site_.disk().replace_file(path, content).ok());
      site_.restart();
      Status recovered = log_.recover(*site_.open("copy"), 2100);
      if (!recovered.ok()) {
        EXPECT_EQ(recovered.code(), ErrorCode::kKvStorage);
        const auto again = site_.open("copy");
        EXPECT_EQ(again->opened_at(), StateMark());
        recovered = log_.recover(*again, 2100);
        ++emptied;
      }
      EXPECT_TRUE(recovered.ok());
    }
  }
  if (GetParam() == "rocksdb") EXPECT_GT(emptied, 0);
}

// A scrub passes intact files. It reports a corrupt one once, and the next open keeps the files aside.
TEST_P(StoreContract, ScrubFindsCorruptFiles) {
  make_store(2000);
  const auto scrub = [](Store& store) -> Status {
    for (StoreScrubStep step; !step.done;) step = STROM_TRY(store.scrub(step));
    return {};
  };
  {
    const auto store = site_.open();
    int reports = 0;
    store->on_corruption([&reports](const Error&) { ++reports; });
    EXPECT_TRUE(scrub(*store).ok());
    const std::string path = site_.path("kv-0/db/" + site_.disk().list(site_.path("kv-0/db"))->front().name);
    EXPECT_TRUE(site_.stores().verify_file(path).ok());
    Buffer content = site_.disk().read_file(path).value();
    content[10] ^= 4;
    ASSERT_TRUE(site_.disk().replace_file(path, content).ok());
    EXPECT_EQ(site_.stores().verify_file(path).code(), ErrorCode::kCorruptRecord);
    EXPECT_EQ(scrub(*store).code(), ErrorCode::kKvStorage);
    EXPECT_EQ(scrub(*store).code(), ErrorCode::kKvStorage);
    EXPECT_EQ(reports, 1);
    EXPECT_EQ(store->checkpoint(site_.path("copy")).code(), ErrorCode::kKvStorage);
  }
  EXPECT_EQ(site_.open()->opened_at(), StateMark());
  EXPECT_TRUE(site_.disk().exists(site_.path("kv-0/discarded/db/CURRENT")));
}

TEST_P(StoreContract, AStoreThatCannotBeMovedAsideIsNotDeleted) {
  make_store(50);
  async::Disk& disk = site_.disk();
  disk.replace_file(site_.path("kv-0/state.mark"), as_bytes("corrupt")).value();
  disk.replace_file(site_.path("kv-0/discarded"), as_bytes("not a directory")).value();
  EXPECT_EQ(site_.stores().open(site_.path("kv-0"), model::Offset(50)).code(), ErrorCode::kKvStorage);
  disk.remove(site_.path("kv-0/discarded")).value();
  EXPECT_EQ(site_.open()->opened_at(), StateMark());
  EXPECT_TRUE(disk.exists(site_.path("kv-0/discarded/db/CURRENT")));
}

// Copies that are made while another thread writes hold exactly what their mark says.
TEST_P(StoreContract, CopiesHoldWhatTheirMarkSays) {
  const Changelog log(500);
  const auto store = site_.open();
  std::atomic<bool> enough = false;
  std::promise<int64_t> written;
  async::ThreadWorker writer(1, "writer");
  writer.submit([&] {
    int64_t end = 0;
    while (!enough) {
      EXPECT_TRUE(log.apply(*store, end, end + 10).ok());
      end += 10;
    }
    written.set_value(end);
  });
  int64_t last = 0;
  for (int i = 0; i < 20; ++i) {
    const std::string name = fmt::format("copy-{}", i);
    const auto mark = store->checkpoint(site_.path(name));
    ASSERT_TRUE(mark.ok()) << mark.error().message;
    EXPECT_GE(mark->applied.value, last);
    last = mark->applied.value;
    ASSERT_TRUE(site_.stores().adopt(site_.path(name), *mark).ok());
    const auto copy = site_.open(name);
    EXPECT_EQ(copy->opened_at(), *mark);
    EXPECT_EQ(rows_of(*copy).value(), log.rows(last));
  }
  enough = true;
  EXPECT_GE(written.get_future().get(), last);
}

// Files of a copy that were not made a store to the end are not taken for one.
TEST_P(StoreContract, AdoptsWholeCopiesOnly) {
  make_store(100);
  ASSERT_TRUE(site_.open()->checkpoint(site_.path("copy")).ok());
  site_.disk().watch_marks(
      [](const std::string&, bool) -> Status { return make_error(ErrorCode::kLogStorage, "killed"); });
  EXPECT_EQ(site_.stores().adopt(site_.path("copy"), log_.mark(100)).code(), ErrorCode::kKvStorage);
  site_.disk().watch_marks(nullptr);
  EXPECT_EQ(site_.open("copy")->opened_at(), StateMark());
  ASSERT_TRUE(site_.stores().remove(site_.path("copy")).ok());
  EXPECT_FALSE(site_.disk().exists(site_.path("copy")));
}

// When what the files hold can't be written down, the store takes no more, and its files are not believed.
TEST_P(StoreContract, IsBrokenWithoutItsMark) {
  make_store(100);
  {
    const auto store = site_.open();
    ASSERT_TRUE(log_.apply(*store, 100, 200).ok());
    site_.disk().watch_marks([](const std::string&, bool) -> Status {
      return make_error(ErrorCode::kLogStorage, "no space left");
    });
    EXPECT_EQ(store->flush().code(), ErrorCode::kKvStorage);
    EXPECT_EQ(log_.apply(*store, 200, 210).code(), ErrorCode::kKvStorage);
    EXPECT_EQ(store->checkpoint(site_.path("copy")).code(), ErrorCode::kKvStorage);
    site_.disk().watch_marks(nullptr);
  }
  EXPECT_TRUE(log_.recover(*site_.open(), 210).ok());
}

}  // namespace
}  // namespace strom::kv
