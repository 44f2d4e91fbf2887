// RegistryReader: reads all versions and settings of a registry with Confluent's REST API. It sends only GET
// requests. The calls block, and run one at a time.
#pragma once

#include <map>

#include "registry/rest_client.h"

namespace strom::registry {

struct VersionKey {
  std::string subject;
  int32_t version = 0;
  friend auto operator<=>(const VersionKey&, const VersionKey&) = default;
};

struct ListedVersion {
  int32_t id = 0;
  bool deleted = false;
  std::string document = {};  // JSON with schemaType, schema, references, metadata, ruleSet and guid
};

using Listing = std::map<VersionKey, ListedVersion>;

struct SubjectSettings {
  std::string compatibility = {};  // empty if it is inherited
  std::string config = {};         // the others as they are stored
  std::string problem = {};        // why a setting is left out
};

// A listing is held in memory. It may be larger than what the built-in registry takes.
inline constexpr size_t kMaxListedVersions = 200'000;
inline constexpr size_t kMaxListingBytes = 128 << 20;

class RegistryReader {
 public:
  explicit RegistryReader(RestClient client) : client_(std::move(client)) {}

  // Returns the versions of the default context, including soft-deleted ones. It has each version that
  // existed during the whole call. A registry with GET /schemas needs a request or two per 1,000 versions,
  // and any other three per subject.
  Result<Listing> list();
  bool lists_by_subject() const { return by_subject_; }

  Result<bool> has_id(int32_t id) const;
  // The empty name stands for the global settings.
  Result<SubjectSettings> settings(const std::string& subject) const;
  // Returns the contexts other than the default one.
  Result<std::vector<std::string>> contexts() const;

 private:
  Result<Json> read_page(bool with_deleted, size_t offset);
  // Returns whether every entry says if it is soft-deleted.
  Result<bool> read_pages(bool with_deleted, Listing& listing);
  Result<Listing> list_by_subject();
  Status list_subject(const std::string& subject, Listing& listing) const;

  const RestClient client_;
  size_t page_size_ = 1000;
  bool by_subject_ = false;
  Listing last_;  // only if `by_subject_`
};

}  // namespace strom::registry
