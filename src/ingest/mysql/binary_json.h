// MySQL's binary JSON, as it appears in row images. Pure.
#pragma once

#include <string>

#include "base/bytes.h"
#include "base/result.h"

namespace strom::ingest::mysql {

// Returns the same text as a SELECT of the value, or kCorruptMessage.
Result<std::string> binary_json_text(ByteView document);

}  // namespace strom::ingest::mysql
