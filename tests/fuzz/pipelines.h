// The target for source URLs and the documents of ingest pipelines.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void pipeline_documents(ByteView input);
std::vector<Buffer> pipeline_document_seeds();

}  // namespace strom::fuzz
