// The response to SCAN_KV. Records go out as the slices that they are. A value: it may cross threads.
// Format: docs/formats/rpc.md, rpc/proto/scan.proto. Upstream counterpart: ScanKvResponse.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "model/ids.h"
#include "rpc/payload.h"

namespace strom::rpc {

struct ScanKvResponse {
  std::optional<Error> error;  // excludes all other fields
  std::optional<std::string> scanner_id;
  bool has_more_results = false;
  std::optional<Payload> records;  // a value batch
  std::optional<model::Offset> log_offset;

  Payload encode() const;
};

}  // namespace strom::rpc
