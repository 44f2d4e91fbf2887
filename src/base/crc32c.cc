#include "base/crc32c.h"

#include <array>

#include <isa-l/crc.h>

namespace strom {
namespace {

// Checksums are polynomials modulo this one; the highest bit is the coefficient of x^0.
constexpr uint32_t kPolynomial = 0x82f63b78;
constexpr uint32_t kOne = 1u << 31;
constexpr uint32_t kByte = kOne >> 8;  // x^8

constexpr uint32_t multiply(uint32_t a, uint32_t b) {
  uint32_t product = 0;
  for (; a != 0; a <<= 1) {
    if ((a & kOne) != 0) product ^= b;
    b = (b >> 1) ^ ((b & 1) != 0 ? kPolynomial : 0);
  }
  return product;
}

// kPowers[i][n] is x^8 to the power of n * 256^i.
constexpr auto kPowers = [] {
  std::array<std::array<uint32_t, 256>, sizeof(size_t)> powers{};
  uint32_t step = kByte;
  for (auto& row : powers) {
    row[0] = kOne;
    for (size_t n = 1; n < row.size(); ++n) row[n] = multiply(row[n - 1], step);
    step = multiply(row.back(), step);
  }
  return powers;
}();

}  // namespace

uint32_t crc32c(ByteView bytes, uint32_t seed) {
  // The library's function takes and returns the register without the final complement, and counts bytes in
  // an int.
  uint32_t state = ~seed;
  constexpr size_t kChunk = 1 << 30;
  while (!bytes.empty()) {
    size_t count = bytes.size() < kChunk ? bytes.size() : kChunk;
    state = crc32_iscsi(const_cast<unsigned char*>(bytes.data()), static_cast<int>(count), state);
    bytes = bytes.subspan(count);
  }
  return ~state;
}

uint32_t joined_crc32c(uint32_t first, uint32_t second, size_t second_size) {
  // The first one, as if the second part were zeros: times x^8 for each byte.
  for (size_t i = 0; second_size != 0; second_size >>= 8, ++i)
    first = multiply(kPowers[i][second_size & 0xff], first);
  return first ^ second;
}

}  // namespace strom
