#include "tests/fuzz/lake_cache.h"

#include <algorithm>

#include "base/crc32c.h"
#include "base/endian.h"
#include "lake/disk_cache.h"
#include "lake/key_segment.h"

namespace strom::fuzz {

// The input is a stamp and a block. Whatever is accepted must be the only encoding of its value.
void lake_cache(ByteView input) {
  const ByteView head = input.first(std::min(input.size(), process::kCacheStampBytes));
  if (const auto stamp = process::CacheStamp::decode(head))
    STROM_CHECK(std::ranges::equal(stamp->encode(), head), "a stamp does not read back");
  const ByteView slot = input.subspan(head.size());
  if (const auto block = lake::decode_cache_block("key", 3, slot)) {
    const Buffer written = lake::encode_cache_block("key", 3, *block);
    STROM_CHECK(std::ranges::equal(written, slot.first(written.size())), "a block does not read back");
    STROM_CHECK(!lake::decode_cache_block("key", 4, slot), "a block passes for another one");
  }
}

// The input is a block and a footer of the key index.
void key_segment(ByteView input) {
  std::vector<lake::KeyEntry> entries;
  const ByteView block = input.first(std::min(input.size(), size_t{lake::kKeyBlockBytes}));
  if (lake::decode_key_block(block, 0, 0, entries))
    STROM_CHECK(!lake::decode_key_block(block, 0, 1, entries), "a block passes for another one");
  if (const auto footer = lake::SegmentFooter::decode(input)) {
    const Buffer written = footer->encode();
    STROM_CHECK(std::ranges::equal(written, input.last(written.size())), "a footer does not read back");
  }
}

std::vector<Buffer> key_segment_seeds() {
  Buffer block(lake::kKeyBlockBytes);
  block[4] = 2;
  std::ranges::copy(std::string_view("SKI1"), &block[8]);
  store_le(block.data(), crc32c(ByteView(block).subspan(4)));
  append(block, lake::SegmentFooter{0, 1, 1, {{{1, 2}, 1}, {{3, 4}, 1}}}.encode());
  return {block};
}

std::vector<Buffer> lake_cache_seeds() {
  std::vector<Buffer> seeds;
  for (const int64_t size : {int64_t{0}, int64_t{100}, lake::kCacheBlockBytes}) {
    Buffer& seed = seeds.emplace_back();
    append(seed, process::CacheStamp{1'700'000'000'000, size}.encode());
    append(seed, lake::encode_cache_block("key", 3, Buffer(static_cast<size_t>(size), 7)));
  }
  return seeds;
}

}  // namespace strom::fuzz
