#include "tests/fuzz/compressed_data.h"

#include "base/check.h"
#include "codec/compression.h"

namespace strom::fuzz {

constexpr uint8_t kCompressionFormats = static_cast<uint8_t>(codec::Format::kZstd) + 1;

void compressed_data(ByteView input) {
  constexpr size_t kMaxOutput = 1 << 20;
  if (input.empty()) return;
  const auto format = static_cast<codec::Format>(input[0] % kCompressionFormats);
  RawBuffer plain;
  if (codec::decompress(format, input.subspan(1), kMaxOutput, plain) != codec::Outcome::kOk) return;
  STROM_CHECK(plain.size() <= kMaxOutput, "the output exceeds the limit");
  Buffer packed;
  codec::compress(format, plain, packed);
  RawBuffer again;
  const codec::Outcome outcome = codec::decompress(format, packed, plain.size(), again);
  STROM_CHECK(outcome == codec::Outcome::kOk && as_text(again) == as_text(plain),
              "the output does not round-trip");
}

std::vector<Buffer> compressed_data_seeds() {
  std::vector<Buffer> seeds;
  for (uint8_t format = 0; format < kCompressionFormats; ++format) {
    Buffer& seed = seeds.emplace_back(1, format);
    codec::compress(static_cast<codec::Format>(format), as_bytes("text" + std::string(300, 'x')), seed);
  }
  return seeds;
}

}  // namespace strom::fuzz
