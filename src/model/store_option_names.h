// The names that Paimon, Iceberg and Hadoop have for the options of object stores, and what those options are
// for. Pure; any thread. Listed in docs/reference/lakehouse-catalogs.md.
#pragma once

#include <string>
#include <string_view>

#include "base/object_stores.h"
#include "model/properties.h"

namespace strom::model {

// The server's name for an option of a catalog; empty if it does not concern the store.
std::string store_option_of(std::string_view key);
// The options that an Azure connection string stands for.
Properties options_of_connection_string(std::string_view text);

// The rest take the server's names, and concern the stores other than S3.

// Whether the option says where the store is, or that it needs no login. Only these are reported to clients.
bool is_store_address(std::string_view key, std::string_view value);
// Whether the settings have a key or a token for the store.
bool has_store_login(const Properties& settings, StoreKind kind);
// Sets the options of `upper`. A login among them replaces every part of the store's earlier login.
void override_store_settings(Properties& settings, const Properties& upper);

}  // namespace strom::model
