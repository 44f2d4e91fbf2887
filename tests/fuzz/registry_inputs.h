// Targets for users' schemas, the request bodies and nodes of the schema registry, and readable records.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void registry_schemas(ByteView input);
std::vector<Buffer> registry_schema_seeds();
void registry_documents(ByteView input);
std::vector<Buffer> registry_document_seeds();
void readable_records(ByteView input);
std::vector<Buffer> readable_record_seeds();

}  // namespace strom::fuzz
