// Salvage: cuts a corrupt or incomplete log down to a contiguous run of valid batches, after the operator has
// accepted the loss. Blocks; runs on a worker, on a log that is not open. Fluss has no counterpart.
//     [0 ..][100 ..X..][200 ..][300 ..]      keeps 0 to X, or 200 to the end: whichever has more bytes
#pragma once

#include <string>

#include "log/file_cache.h"
#include "log/set_aside.h"
#include "model/ids.h"

namespace strom::log {

struct SalvageRequest {
  std::string path;         // of the log
  SetAside aside;           // receives every segment that loses data
  model::Offset max_start;  // the log must not start after this offset as a result
};

// The log must then be opened with Trust::kSynced and without a recovery point.
Status salvage_log(FileCache& files, const SalvageRequest& request);

// Returns where the log would end after a salvage, less the number of offsets that it would lack at its
// start. It should start at `recorded_start` or before. Nothing is changed.
Result<model::Offset> salvaged_length(async::Disk& disk, const SalvageRequest& request,
                                      model::Offset recorded_start);

// Where the batch headers of the last segment end; 0 without a segment.
Result<model::Offset> last_segment_end(async::Disk& disk, const std::string& path);

}  // namespace strom::log
