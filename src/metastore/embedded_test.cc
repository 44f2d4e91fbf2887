// Damage in the files of the embedded metadata store: it opens with all that was committed, or says that it
// is damaged. What a process that died had written last may be cut, as a torn commit is.
#include "metastore/embedded.h"

#include <fstream>
#include <map>

#include <gtest/gtest.h>

#include "async/runtime_testing.h"

namespace strom::metastore {
namespace {

using async::Task;
namespace fs = std::filesystem;

using Image = std::map<std::string, std::string>;  // name -> content

Image image_of(const fs::path& directory) {
  Image image;
  for (const auto& entry : fs::directory_iterator(directory)) {
    std::ifstream file(entry.path(), std::ios::binary);
    image[entry.path().filename()] = std::string(std::istreambuf_iterator<char>(file), {});
  }
  return image;
}

void write(const Image& image, const fs::path& directory) {
  fs::remove_all(directory);
  fs::create_directories(directory);
  for (const auto& [name, content] : image) std::ofstream(directory / name, std::ios::binary) << content;
}

class EmbeddedStore : public ::testing::Test {
 protected:
  static constexpr int kNodes = 30;
  const std::unique_ptr<async::TestRuntime> test_ = async::make_test_runtime("system");
  const fs::path directory_ = fs::path(test_->directory()) / "meta";

  static std::string path_of(int node) { return fmt::format("/nodes/{:03}", node); }

  Task<void> fill(Image& crashed) {
    auto store = (co_await open_embedded(test_->runtime(), test_->runtime().loop(0), directory_)).value();
    for (int i = 0; i < kNodes; ++i) {
      std::vector<Operation> operations;
      operations.push_back(Operation::create(path_of(i), Buffer(100, static_cast<uint8_t>(i))));
      EXPECT_TRUE((co_await store->commit(std::move(operations))).ok());
    }
    crashed = image_of(directory_);
    EXPECT_TRUE((co_await store->close()).ok());
  }

  // How many nodes are there, from the first on; nothing when the store refuses to open.
  Task<void> count(std::optional<int>& found) {
    auto opened = co_await open_embedded(test_->runtime(), test_->runtime().loop(0), directory_);
    if (!opened.ok()) {
      EXPECT_NE(opened.error().message.find(directory_.string()), std::string::npos);
      co_return;
    }
    const auto names = (co_await (*opened)->children("/nodes")).value();
    found = static_cast<int>(names.size());
    for (int i = 0; i < *found; ++i) {
      auto node = (co_await (*opened)->get(path_of(i))).value();
      EXPECT_TRUE(node && node->data == Buffer(100, static_cast<uint8_t>(i))) << i;
    }
    EXPECT_TRUE((co_await (*opened)->close()).ok());
  }
  std::optional<int> open_with(const Image& image) {
    write(image, directory_);
    std::optional<int> found;
    test_->run([&] { return count(found); });
    return found;
  }

  // `cut_loses`: after a crash a cut can't be told from a commit that was on its way.
  void damage(const Image& image, bool cut_loses) {
    ASSERT_EQ(open_with(image), kNodes);
    for (const auto& [name, content] : image) {
      if (name == "LOCK" || name == "LOG" || content.empty()) continue;
      constexpr size_t kPlaces = 10;
      for (size_t place = 0; place < kPlaces; ++place) {
        const size_t at = content.size() * place / kPlaces;
        SCOPED_TRACE(fmt::format("{} at byte {} of {}", name, at, content.size()));
        Image damaged = image;
        damaged[name][at] = static_cast<char>(damaged[name][at] ^ (1 << (place % 8)));
        EXPECT_EQ(open_with(damaged).value_or(kNodes), kNodes) << "a flipped bit";
        damaged[name] = content.substr(0, at);
        const auto found = open_with(damaged);
        if (!cut_loses) EXPECT_EQ(found.value_or(kNodes), kNodes) << "a cut";
      }
    }
  }
};

TEST_F(EmbeddedStore, DamageIsNotTakenForLess) {
  Image crashed;
  test_->run([&] { return fill(crashed); });
  const Image stopped = image_of(directory_);
  damage(stopped, false);
  damage(crashed, true);
}

// The packages have RocksDB 7.8, and must open what a build with a newer RocksDB has written.
TEST_F(EmbeddedStore, WritesSstFormatVersion5) {
  Image crashed;
  test_->run([&] { return fill(crashed); });
  std::vector<int> versions;
  for (const auto& [name, content] : image_of(directory_)) {
    // The footer ends with a 4-byte version and an 8-byte magic number.
    if (name.ends_with(".sst")) versions.push_back(content.at(content.size() - 12));
  }
  EXPECT_EQ(versions, std::vector{5});
}

}  // namespace
}  // namespace strom::metastore
