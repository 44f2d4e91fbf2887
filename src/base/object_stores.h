// The kinds of object store, with their URI schemes and option prefixes. No other file compares schemes.
// Pure. Written down in docs/operations/object-stores.md.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace strom {

enum class StoreKind : uint8_t { kS3, kOss, kCos, kObs, kAzure, kGcs };

struct ObjectStore {
  StoreKind kind;
  std::string_view name;
  // The first is the one that canonical_uri() uses. Unused entries are empty.
  std::array<std::string_view, 2> schemes;
  std::string_view example_uri;
  // The prefixes of Fluss's options for the store, and of Strom's own.
  std::string_view fluss_prefix;
  std::string_view strom_prefix;
};

// In the order of StoreKind.
inline constexpr std::array<ObjectStore, 6> kObjectStores{{
    {StoreKind::kS3, "S3", {"s3", "s3a"}, "s3://bucket/prefix", "s3.", "strom.s3."},
    {StoreKind::kOss, "OSS", {"oss"}, "oss://bucket/prefix", "fs.oss.", "strom.oss."},
    {StoreKind::kCos, "COS", {"cosn", "cos"}, "cosn://bucket/prefix", "fs.cosn.", "strom.cosn."},
    {StoreKind::kObs, "OBS", {"obs"}, "obs://bucket/prefix", "fs.obs.", "strom.obs."},
    {StoreKind::kAzure,
     "Azure Blob Storage",
     {"abfss", "abfs"},
     "abfss://container@account.dfs.core.windows.net/prefix",
     "fs.azure.",
     "strom.azure."},
    {StoreKind::kGcs, "Google Cloud Storage", {"gs"}, "gs://bucket/prefix", "fs.gs.", "strom.gs."},
}};

// For errors that say what is supported.
inline constexpr std::string_view kObjectStoreSchemes = "s3://, abfss://, gs://, oss://, cosn:// or obs://";

constexpr const ObjectStore& object_store(StoreKind kind) {
  return kObjectStores.at(static_cast<size_t>(kind));
}

// Nothing for a local path and for an unknown scheme.
std::optional<StoreKind> store_kind_of(std::string_view uri);
inline bool is_object_uri(std::string_view uri) { return store_kind_of(uri).has_value(); }

// The URI with the first scheme of its store, so that `s3a://b/k` equals `s3://b/k`. Any other text is
// returned unchanged. This is for comparisons: stored URIs keep the user's scheme, by which Fluss's clients
// choose their plug-in.
std::string canonical_uri(std::string_view uri);

// The store that an option configures, by the option's current name (current_option_key()). The options
// `strom.s3.*` are those of S3, although the limits and the CA file among them apply to every store.
std::optional<StoreKind> store_kind_of_option(std::string_view key);

}  // namespace strom
