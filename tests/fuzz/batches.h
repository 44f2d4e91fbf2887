// Targets for log batches and what the server and the client do with them.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

// Mutations break lengths and checksums, behind which nothing would ever be looked at. This makes the batch
// at the start of `bytes` take all of them, with the right checksum, as an enemy would.
void seal(MutableBytes bytes);

// What a client appends: headers, records, change types.
void log_batches(ByteView input);
std::vector<Buffer> log_batch_seeds();

// One Arrow message, read with the schema of a table.
void arrow_messages(ByteView input);
std::vector<Buffer> arrow_message_seeds();

// Arrow's files and streams, with schemas of their own.
void arrow_files(ByteView input);
std::vector<Buffer> arrow_file_seeds();

// The choice of columns in a batch: what is left must be what a reader of all columns finds in them.
void projections(ByteView input);
std::vector<Buffer> projection_seeds();

// A batch in a schema with dropped, widened and added columns. Its inputs are those of projections().
void conversions(ByteView input);

}  // namespace strom::fuzz
