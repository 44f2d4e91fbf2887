// Seeded random data in every format: round trips, exact limits, truncation and concatenation.
#include "codec/compression.h"

#include <random>

#include <gtest/gtest.h>

namespace strom::codec {
namespace {

// Runs of equal bytes give sizes up to 1 MB, and ratios at which the decoders must grow their output.
Buffer random_runs(uint32_t seed) {
  std::mt19937 random(seed);
  const size_t longest = size_t{1} << (random() % 16);
  Buffer bytes;
  for (uint32_t i = 0; i < seed; ++i)
    bytes.resize(bytes.size() + 1 + random() % longest, static_cast<uint8_t>(random()));
  return bytes;
}

TEST(Compression, AppendsTheOriginalWithinTheExactLimit) {
  for (uint32_t seed = 0; seed < 6 * 60; ++seed) {
    SCOPED_TRACE(seed);
    const auto format = static_cast<Format>(seed % 6);
    const std::string plain = to_string(random_runs(seed / 6));
    Buffer packed;
    compress(format, as_bytes(plain), packed);
    RawBuffer out;
    ASSERT_EQ(decompress(format, packed, plain.size(), out), Outcome::kOk);
    ASSERT_EQ(decompress(format, packed, plain.size(), out), Outcome::kOk);
    EXPECT_TRUE(as_text(out) == plain + plain);
    if (!plain.empty()) EXPECT_EQ(decompress(format, packed, plain.size() - 1, out), Outcome::kTooLarge);
    for (const size_t size : {size_t{0}, packed.size() / 2, packed.size() - 1})
      EXPECT_EQ(decompress(format, ByteView(packed).first(size), plain.size(), out), Outcome::kCorrupt);

    compress(format, as_bytes("more"), packed);
    out.truncate(0);
    const Outcome outcome = decompress(format, packed, plain.size() + 4, out);
    EXPECT_EQ(outcome, format == Format::kSnappy ? Outcome::kCorrupt : Outcome::kOk);
    if (outcome == Outcome::kOk) EXPECT_TRUE(as_text(out) == plain + (format <= Format::kZlib ? "" : "more"));
  }
}

}  // namespace
}  // namespace strom::codec
