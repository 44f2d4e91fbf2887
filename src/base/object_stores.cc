#include "base/object_stores.h"

#include "base/contains.h"

namespace strom {

std::optional<StoreKind> store_kind_of(std::string_view uri) {
  const size_t colon = uri.find(':');
  if (colon == 0 || colon == std::string_view::npos) return std::nullopt;
  for (const ObjectStore& store : kObjectStores) {
    if (contains(store.schemes, uri.substr(0, colon))) return store.kind;
  }
  return std::nullopt;
}

std::string canonical_uri(std::string_view uri) {
  const std::optional<StoreKind> kind = store_kind_of(uri);
  if (!kind) return std::string(uri);
  std::string canonical = std::string(object_store(*kind).schemes[0]).append(uri.substr(uri.find(':')));
  // An Azure account has a Blob and a Data Lake endpoint for the same files.
  constexpr std::string_view kBlob = ".blob.";
  const size_t at = canonical.find(kBlob);
  if (kind == StoreKind::kAzure && at < canonical.find('/', canonical.find('@')) && canonical.find('@') < at)
    canonical.replace(at, kBlob.size(), ".dfs.");
  return canonical;
}

std::optional<StoreKind> store_kind_of_option(std::string_view key) {
  for (const ObjectStore& store : kObjectStores) {
    if (key.starts_with(store.fluss_prefix) || key.starts_with(store.strom_prefix)) return store.kind;
  }
  return std::nullopt;
}

}  // namespace strom
