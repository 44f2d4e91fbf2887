// Reads KV stores at a scan's cut. A store has only its newest rows, so each key that has changed since the
// cut takes its before image from the changelog. The batches have at least the columns that
// ScanParts::reader() returns, apart from the system columns. Calls block; any thread except the connection's
// loop.
#pragma once

#include <map>
#include <string_view>
#include <vector>

#include "scan/key_lookup.h"
#include "scan/scan_parts.h"

namespace strom::scan {

inline constexpr std::string_view kWithoutBeforeImages =
    "it has changed, and table.changelog.image=WAL keeps no earlier rows";

// The request has a cut, at which the buckets end. `parts` outlives the streams.
Result<columnar::BatchStream> read_state_at_cut(const ScanParts& parts, const tier::SourceBucket& bucket);
// `found` has what a lookup has returned from these buckets. The result may have rows that it did not ask
// for.
Result<columnar::BatchStream> rewind_found_rows(const ScanParts& parts,
                                                const std::vector<tier::SourceBucket>& buckets,
                                                FoundRows found);

// Whether the scans of a statement that reads this table repeatedly should share their first read. The
// changelog of such a table cannot restore an earlier state.
bool should_share_rows(const Source& source, const model::TableInfo& table);

}  // namespace strom::scan
