#include "rpc/messages/scan_kv.h"

#include "rpc/messages/wire.h"

namespace strom::rpc {

// Found by argument lookup from wire.h, hence not in an anonymous namespace.
template <class Sink>
static void write_fields(Sink& sink, const ScanKvResponse& response) {
  wire::put_error(sink, 1, response.error);
  if (response.error) return;
  wire::put(sink, 3, response.scanner_id);
  wire::put(sink, 4, response.has_more_results);
  wire::put(sink, 5, response.records);
  wire::put(sink, 6, response.log_offset);
}

Payload ScanKvResponse::encode() const { return wire::encode(*this); }

}  // namespace strom::rpc
