// Reads a std::vector<bool> by words, which libstdc++'s algorithms do not. Pure; any thread.
#pragma once

#include <bit>
#include <cstdint>
#include <span>
#include <vector>

namespace strom {

// Bit i is bit i % 64 of word i / 64. The bits past the vector's size have any values.
inline std::span<const uint64_t> words_of(const std::vector<bool>& bits) {
  return {bits.begin()._M_p, (bits.size() + 63) / 64};
}

inline int64_t count_set(const std::vector<bool>& bits) {
  int64_t count = 0;
  for (const uint64_t word : words_of(bits).first(bits.size() / 64)) count += std::popcount(word);
  for (size_t i = bits.size() / 64 * 64; i < bits.size(); ++i) count += bits[i] ? 1 : 0;
  return count;
}

// Calls `visit` with the position of each set bit in [first, end), in ascending order.
template <class F>
void visit_set(const std::vector<bool>& bits, size_t first, size_t end, F visit) {
  const std::span<const uint64_t> words = words_of(bits);
  for (size_t base = first / 64 * 64; base < end; base += 64) {
    for (uint64_t word = words[base / 64]; word != 0; word &= word - 1) {
      const size_t position = base + static_cast<size_t>(std::countr_zero(word));
      if (position >= first && position < end) visit(position);
    }
  }
}

// Grows the vector as needed.
inline void set_bits(std::vector<bool>& bits, std::span<const uint32_t> positions) {
  for (const size_t position : positions) {
    if (position >= bits.size()) bits.resize(position + 1);
    bits[position] = true;
  }
}

inline void set_bits(std::vector<bool>& bits, const std::vector<bool>& others) {
  if (others.size() > bits.size()) bits.resize(others.size());
  visit_set(others, 0, others.size(), [&bits](size_t position) { bits[position] = true; });
}

}  // namespace strom
