// Targets for logins and access control.
#pragma once

#include "tests/fuzz/target.h"

namespace strom::fuzz {

void sasl_logins(ByteView input);
std::vector<Buffer> sasl_login_seeds();

void access_documents(ByteView input);
std::vector<Buffer> access_document_seeds();

void target_tables(ByteView input);
std::vector<Buffer> target_table_seeds();

}  // namespace strom::fuzz
