// The object store of a lake: the one place that decides which settings its readers and writers get. Pure;
// any thread. Written down in docs/operations/remote-storage.md.
#pragma once

#include <string_view>

#include "base/options.h"
#include "model/properties.h"
#include "model/table_options.h"

namespace strom::model {

// A catalog option that lists the options which the server has filled in from its general settings.
// A client's general settings override those, but not the catalog's own.
inline constexpr std::string_view kInheritedStoreKeys = "strom.inherited";

// Returns the value of the key, or `absent`.
std::string setting_or(const Properties& settings, std::string_view key, std::string_view absent = "");

// The settings that a process needs to reach the lake of a server with these options, secrets included:
// datalake.*, strom.lake.* and the options of object stores, in their current spellings.
Properties lake_settings(const Options& options);

// The `datalake.FORMAT.*` entries of `options`, without that prefix.
Properties catalog_settings(const Properties& options, LakeFormat format);

// The options of object stores among a server's, such as s3.* and fs.azure.*, in their current spellings.
Properties general_store_settings(const Properties& options);

// The options of object stores for the warehouse of `format`, from `options` in any spelling. The
// catalog's own options take precedence over the general ones.
Properties store_settings(const Properties& options, LakeFormat format);

// The store options that a catalog sets itself, under the server's names for them.
Properties own_store_settings(const Properties& catalog);

// The options that the properties `table.datalake.FORMAT.*` stand for, overridden by a client's `options`.
// The warehouse stays, because the server knows where the table is even if the client's file is out of date.
Properties with_reported_catalog(const Properties& reported, LakeFormat format, const Properties& options);

}  // namespace strom::model
