// Targets for users' schemas, and for the request bodies and nodes of the schema registry.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void registry_schemas(ByteView input);
std::vector<Buffer> registry_schema_seeds();
void registry_documents(ByteView input);
std::vector<Buffer> registry_document_seeds();

}  // namespace strom::fuzz
