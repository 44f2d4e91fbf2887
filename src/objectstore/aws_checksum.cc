#include "objectstore/digests.h"

#ifdef STROM_WITH_S3

#include <aws/checksums/checksums.h>
#include <aws/checksums/crc.h>

uint64_t strom::objectstore::crc64(ByteView bytes) {
  // The library chooses the processor's instructions when it is initialized.
  [[maybe_unused]] static const bool kInitialized = [] {
    aws_checksums_library_init(aws_default_allocator());
    return true;
  }();
  return aws_checksums_crc64nvme_ex(bytes.data(), bytes.size(), 0);
}

#else

// Such a build reaches only the simulated store, so speed does not matter.
uint64_t strom::objectstore::crc64(ByteView bytes) {
  uint64_t crc = ~uint64_t{0};
  for (const uint8_t byte : bytes) {
    crc ^= byte;
    for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1) ^ ((crc & 1) != 0 ? 0x9A6C9329AC4BC9B5 : 0);
  }
  return ~crc;
}

#endif
