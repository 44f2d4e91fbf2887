#include "remote/compaction/key_map.h"

#include <map>
#include <numeric>
#include <random>

#include <gtest/gtest.h>

namespace strom::remote {
namespace {

// The expected values are what `openssl mac -macopt hexkey:000102…0f SIPHASH` prints for 00 01 02 ….
TEST(KeyMap, HashIsSipHash) {
  const auto hash_of = [](size_t length) {
    Buffer bytes(length);
    std::iota(bytes.begin(), bytes.end(), 0);
    const Hash128 hash = siphash128({0x0706050403020100, 0x0f0e0d0c0b0a0908}, bytes);
    return to_hex({reinterpret_cast<const uint8_t*>(hash.data()), sizeof(hash)});
  };
  EXPECT_EQ(hash_of(0), "a3817f04ba25a8e66df67214c7550293");
  EXPECT_EQ(hash_of(8), "3b62a9ba6258f5610f83e264f31497b4");
  EXPECT_EQ(hash_of(23), "c9d184ddd5a9f5e0cf8ce29a9abf691c");
}

TEST(KeyMap, AgreesWithAnOrderedMapWithinItsBudget) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937_64 random(seed);
    const size_t budget = seed == 1 ? 0 : random() % 4000;
    KeyMap map({.max_bytes = budget, .max_keys = 100, .secret = {random(), random()}});
    EXPECT_LE(map.bytes(), std::max<size_t>(budget, 48));
    std::map<std::string, model::Offset> expected;
    for (model::Offset offset(0); offset.value < 400; offset = offset.next()) {
      const std::string key(random() % 100, 'k');
      const bool added = map.put(as_bytes(key), offset);
      if (added) expected[key] = offset;
      ASSERT_TRUE(added ||
                  (!expected.contains(key) && expected.size() >= std::max<size_t>(budget / 32, 2) - 1));
    }
    EXPECT_EQ(map.size(), expected.size());
    for (std::string key; key.size() < 110; key += 'k')
      EXPECT_EQ(map.find(as_bytes(key)),
                expected.contains(key) ? std::optional(expected[key]) : std::nullopt);
  }
}

}  // namespace
}  // namespace strom::remote
