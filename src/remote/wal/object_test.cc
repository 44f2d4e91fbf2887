#include "remote/wal/object.h"

#include <random>

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "base/crc32c.h"

namespace strom::remote::wal {
namespace {

using model::LeaderEpoch;
using model::Offset;

constexpr ObjectName kObjectName{"3-00000000000000ab", 12};

Term random_term(std::mt19937& random) {
  const auto small = [&] { return static_cast<int32_t>(random() % 3); };
  Term term{{model::TableId(small()), std::nullopt, model::BucketId(small())}, LeaderEpoch(small())};
  if (small() == 0) term.bucket.partition.emplace(small());
  return term;
}

Chunk random_chunk(std::mt19937& random) {
  const auto large = [&] { return static_cast<int64_t>(random()); };
  const Buffer batches(random() % 20, 'x');
  Entry entry{.term = random_term(random), .term_start = Offset(large())};
  entry.base = entry.term_start + large();
  entry.end = entry.base + 1 + large();
  entry.bytes = static_cast<uint32_t>(batches.size());
  entry.crc = crc32c(batches);
  return {entry, Slice::copy(batches)};
}

Buffer with_flipped_bit(Buffer bytes, size_t position, std::mt19937& random) {
  bytes[position] ^= static_cast<uint8_t>(1 << random() % 8);
  return bytes;
}

std::string hex_of(const Buffer& bytes) { return fmt::format("{:02x}", fmt::join(bytes, "")); }

// The expected bytes follow docs/formats/wal.md. Stored files have them, so they must never change.
TEST(WalObject, HasThePinnedBytes) {
  const Term term{{model::TableId(7), std::nullopt, model::BucketId(2)}, LeaderEpoch(5)};
  const ByteView rows = as_bytes(std::string_view("rows"));
  const Chunk chunk{{term, Offset(16), Offset(32), Offset(48), 4, crc32c(rows)}, Slice::copy(rows)};
  EXPECT_EQ(hex_of(encode_object(kObjectName, 11, {&chunk, 1})),
            "5354524f4d57414c01000000d7d8fccb"
            "010000000b00000000000000"
            "0700000000000000ffffffffffffffff0200000005000000"
            "100000000000000020000000000000003000000000000000040000004d099baf"
            "726f7773");
}

TEST(WalSeal, HasThePinnedBytes) {
  Seal seal{.whole_stream = true};
  seal.add({{model::TableId(7), model::PartitionId(9), model::BucketId(2)}, LeaderEpoch(5)});
  EXPECT_EQ(hex_of(seal.encode()),
            "5354524f4d53454c0100000038d9f133"
            "01000000"
            "070000000000000009000000000000000200000005000000");
}

TEST(WalObject, RoundTripsAndDetectsCorruptionTruncationAndRenaming) {
  for (uint32_t seed = 0; seed < 50; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    std::vector<Chunk> chunks(seed % 5);
    for (Chunk& chunk : chunks) chunk = random_chunk(random);
    const Buffer bytes = encode_object(kObjectName, seed, chunks);
    const size_t size = index_size(bytes).value();
    const ObjectIndex index = parse_index(kObjectName, ByteView(bytes).first(size), bytes.size()).value();
    EXPECT_EQ(index.stored_before, seed);
    EXPECT_TRUE(std::ranges::equal(index.entries, chunks, {}, {}, &Chunk::entry));
    const auto is_corrupt = [](ByteView object, ObjectName name = kObjectName) {
      return parse_index(name, object, object.size()).code() == ErrorCode::kCorruptRecord;
    };
    for (size_t i = 0; i < size; ++i) EXPECT_TRUE(is_corrupt(with_flipped_bit(bytes, i, random))) << i;
    for (size_t i = 0; i < bytes.size(); ++i) EXPECT_TRUE(is_corrupt(ByteView(bytes).first(i))) << i;
    EXPECT_TRUE(is_corrupt(bytes, {kObjectName.stream, 13}));
    EXPECT_TRUE(is_corrupt(bytes, {"4-00000000000000ab", kObjectName.number}));
  }
}

TEST(WalSeal, CoversWhatWasMergedRoundTripsAndDetectsCorruption) {
  for (uint32_t seed = 0; seed < 50; ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    std::vector<Term> terms(seed % 12);
    Seal seal{.whole_stream = seed % 7 == 0};
    for (Term& term : terms) {
      term = random_term(random);
      seal.merge({.epochs = {{term.bucket, term.epoch}}});
    }
    for (int i = 0; i < 50; ++i) {
      const Term asked = random_term(random);
      const auto covers = [&](const Term& term) {
        return term.bucket == asked.bucket && term.epoch >= asked.epoch;
      };
      EXPECT_EQ(seal.covers(asked), seed % 7 == 0 || std::ranges::any_of(terms, covers));
    }
    const Buffer bytes = seal.encode();
    EXPECT_EQ(Seal::parse(bytes).value(), seal);
    for (size_t i = 0; i < bytes.size(); ++i) {
      EXPECT_EQ(Seal::parse(with_flipped_bit(bytes, i, random)).code(), ErrorCode::kCorruptRecord) << i;
      EXPECT_EQ(Seal::parse(ByteView(bytes).first(i)).code(), ErrorCode::kCorruptRecord) << i;
    }
  }
}

}  // namespace
}  // namespace strom::remote::wal
