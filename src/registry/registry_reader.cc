#include "registry/registry_reader.h"

#include <algorithm>
#include <set>

#include "base/contains.h"
#include "base/display_text.h"
#include "base/strings.h"
#include "model/schema_annotations.h"

namespace strom::registry {

using model::RegistryCode;

namespace {

// Pages overlap, so that a concurrent deletion moves no version out of sight.
constexpr size_t kPageOverlap = 16;

bool names_context(std::string_view subject) { return subject.starts_with(":."); }

Error invalid_listing(std::string_view expected) {
  return make_error(ErrorCode::kNetwork, "invalid response; expected {}", expected);
}

Result<VersionKey> key_of_entry(const Json& entry) {
  VersionKey key{text_member(entry, "subject"), count_member(entry, "version")};
  if (key.subject.empty() || key.version <= 0 || count_member(entry, "id") < 0)
    return invalid_listing("a 'subject', a 'version' and an 'id' for each schema");
  return key;
}

ListedVersion version_of_entry(const Json& entry) {
  Json document = Json::object();
  for (const char* name : {"schemaType", "schema", "references", "metadata", "ruleSet", "guid"}) {
    if (!member(entry, name).is_null()) document[name] = member(entry, name);
  }
  return {count_member(entry, "id"), member(entry, "deleted") == true, json::print(document)};
}

Status check_listing_size(size_t versions, size_t bytes) {
  if (versions <= kMaxListedVersions && bytes <= kMaxListingBytes) return {};
  return make_error(ErrorCode::kRecordTooLarge, "it has more than {} versions or {} bytes of schemas",
                    kMaxListedVersions, kMaxListingBytes);
}

Result<std::set<int32_t>> version_numbers(const RestClient& client, const std::string& path) {
  const Result<Json> numbers = client.get(path, RegistryCode::kSubjectNotFound);
  std::set<int32_t> found;
  if (numbers.code() == ErrorCode::kSchemaNotExist) return found;
  if (!numbers.ok()) return numbers.error();
  const auto is_version = [](const Json& number) {
    return number.is_number_unsigned() && number.get<uint64_t>() <= INT32_MAX;
  };
  if (!numbers->is_array() || !std::ranges::all_of(*numbers, is_version))
    return invalid_listing("an array of versions");
  for (const Json& number : *numbers) found.insert(number.get<int32_t>());
  return found;
}

}  // namespace

// Fails with kUnsupportedVersion if the registry lacks the route.
Result<Json> RegistryReader::read_page(bool with_deleted, size_t offset) {
  while (true) {
    const std::string path =
        fmt::format("/schemas?deleted={}&offset={}&limit={}", with_deleted, offset, page_size_);
    const webclient::HttpResponse response = STROM_TRY(client_.send(path));
    if (response.status == 404 || response.status == 405 || response.status == 501)
      return make_error(ErrorCode::kUnsupportedVersion, "GET {} returned status {}", path, response.status);
    // Strom limits the bytes of a page.
    if (response.status == 422 && page_size_ > 2 * kPageOverlap) {
      page_size_ /= 2;
      continue;
    }
    Json page = STROM_TRY(RestClient::body_of(path, response));
    if (!page.is_array()) return invalid_listing("an array of schemas");
    return page;
  }
}

// A registry may return fewer entries than asked for, or ignore the offset.
Result<bool> RegistryReader::read_pages(bool with_deleted, Listing& listing) {
  bool flagged = true;
  size_t bytes = 0;
  size_t overlap = 0;
  std::string last_page;
  for (size_t offset = 0;;) {
    const Json page = STROM_TRY(read_page(with_deleted, offset));
    bool continues = overlap == 0;
    std::string keys;
    for (const Json& entry : page) {
      VersionKey key = STROM_TRY(key_of_entry(entry));
      keys += fmt::format("{}/{}\n", key.subject, key.version);
      flagged = flagged && member(entry, "deleted").is_boolean();
      ListedVersion version = version_of_entry(entry);
      bytes += version.document.size();
      if (!listing.insert_or_assign(std::move(key), std::move(version)).second) continues = true;
    }
    if (!continues) return make_error(ErrorCode::kNetwork, "its subjects changed while they were listed");
    if (page.size() <= overlap || keys == last_page) return flagged;
    last_page = std::move(keys);
    overlap = std::min(kPageOverlap, page.size() / 2);
    offset += page.size() - overlap;
    STROM_TRY(check_listing_size(offset, bytes));
  }
}

// The live versions are read second, so that a new version never looks deleted.
Result<Listing> RegistryReader::list() {
  Listing all;
  const Result<bool> flagged = read_pages(true, all);
  if (flagged.code() == ErrorCode::kUnsupportedVersion) return list_by_subject();
  if (!flagged.ok()) return flagged.error();
  by_subject_ = false;
  last_.clear();
  if (!*flagged) {
    Listing live;
    STROM_TRY(read_pages(false, live));
    for (auto& [key, version] : all) version.deleted = !live.contains(key);
    all.merge(live);
  }
  std::erase_if(all, [](const auto& entry) { return names_context(entry.first.subject); });
  return all;
}

Result<Listing> RegistryReader::list_by_subject() {
  const Json subjects = STROM_TRY(client_.get("/subjects?deleted=true"));
  if (!subjects.is_array() || !std::ranges::all_of(subjects, &Json::is_string))
    return invalid_listing("an array of subjects");
  Listing all;
  size_t bytes = 0;
  for (const Json& name : subjects) {
    const auto& subject = name.get_ref<const std::string&>();
    if (subject.empty() || names_context(subject)) continue;
    Listing versions;
    STROM_TRY(list_subject(subject, versions));
    for (const auto& [key, version] : versions) bytes += version.document.size();
    all.merge(versions);
    STROM_TRY(check_listing_size(all.size(), bytes));
  }
  by_subject_ = true;
  last_ = all;
  return all;
}

// The last version is always read again, and shows whether the subject was recreated.
Status RegistryReader::list_subject(const std::string& subject, Listing& listing) const {
  const std::string path = fmt::format("/subjects/{}/versions", percent_encode(subject));
  const std::set<int32_t> numbers = STROM_TRY(version_numbers(client_, path + "?deleted=true"));
  const std::set<int32_t> live = STROM_TRY(version_numbers(client_, path));
  STROM_TRY(check_listing_size(numbers.size(), 0));
  bool unchanged = false;
  for (auto number = numbers.rbegin(); number != numbers.rend(); ++number) {
    const VersionKey key{subject, *number};
    const auto known = last_.find(key);
    if (unchanged && known != last_.end()) {
      listing[key] = known->second;
    } else {
      const Json entry = STROM_TRY(client_.get(fmt::format("{}/{}?deleted=true", path, *number)));
      STROM_TRY(key_of_entry(entry));
      const ListedVersion& version = listing[key] = version_of_entry(entry);
      unchanged = known != last_.end() && known->second.id == version.id &&
                  known->second.document == version.document;
    }
    listing[key].deleted = !live.contains(*number);
  }
  return {};
}

Result<bool> RegistryReader::has_id(int32_t id) const {
  const Result<Json> found = client_.get(fmt::format("/schemas/ids/{}", id));
  // A registry with access rules may refuse an ID that belongs to no subject. A listing shows a bad login.
  if (found.code() == ErrorCode::kSchemaNotExist || found.code() == ErrorCode::kAuthenticate) return false;
  if (!found.ok()) return found.error();
  return true;
}

Result<SubjectSettings> RegistryReader::settings(const std::string& subject) const {
  const std::string path = subject.empty() ? "/config" : "/config/" + percent_encode(subject);
  const webclient::HttpResponse response = STROM_TRY(client_.send(path));
  SubjectSettings settings;
  // Older registries report a subject without settings as not found.
  const int32_t code = count_member(json::parse_or_null(response.body), "error_code");
  if (code == static_cast<int32_t>(RegistryCode::kNoSubjectCompatibility) ||
      code == static_cast<int32_t>(RegistryCode::kSubjectNotFound))
    return settings;
  const Json given = STROM_TRY(RestClient::body_of(path, response));
  if (!given.is_object()) return invalid_listing("an object of settings");
  Json config = Json::object();
  for (const auto& [name, value] : given.items()) {
    if (name == "compatibilityLevel" || name == "compatibility") {
      const std::string level = to_upper(json::unquoted(value));
      if (contains(model::kCompatibilityLevels, level)) {
        settings.compatibility = level;
      } else if (!value.is_null()) {
        settings.problem = fmt::format("the compatibility level '{}' is not supported", excerpt(level));
      }
    } else if (const Result<Json> stored = model::canonical_setting(name, value); !stored.ok()) {
      settings.problem = model::registry_failure(stored.error()).message;
    } else if (!stored->is_null()) {
      config[name] = *stored;
    }
  }
  if (!config.empty()) settings.config = json::print(config);
  return settings;
}

Result<std::vector<std::string>> RegistryReader::contexts() const {
  const auto response = client_.send("/contexts");
  std::vector<std::string> names;
  if (response.code() == ErrorCode::kAuthenticate) return names;
  if (!response.ok()) return response.error();
  const Json listed = json::parse_or_null(response->body);
  if (response->status != 200 || !listed.is_array()) return names;
  for (const Json& name : listed) {
    if (name != ".") names.push_back(json::unquoted(name));
  }
  return names;
}

}  // namespace strom::registry
