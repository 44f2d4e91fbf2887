#include "server/schemas/remote_copies.h"

#include <set>

#include "base/logging.h"
#include "base/object_stores.h"
#include "model/schema_registry.h"

namespace strom::server::schemas {

using async::Task;

namespace {

constexpr std::string_view kSchemaFilePrefix = "schema-";
constexpr const char* kDigestNode = "/digest";

}  // namespace

std::optional<int32_t> id_of_file(std::string_view name) {
  if (!name.starts_with(kSchemaFilePrefix)) return std::nullopt;
  const auto id = backup::parse_decimal(name.substr(kSchemaFilePrefix.size()));
  return id && *id <= INT32_MAX ? std::optional(static_cast<int32_t>(*id)) : std::nullopt;
}

std::string RemoteCopies::directory() const { return fmt::format("{}/{}", files_.root(), kCopiesDir); }

std::string RemoteCopies::schema_file(int32_t id) const {
  return fmt::format("{}/{}{}", directory(), kSchemaFilePrefix, id);
}

Task<Result<bool>> RemoteCopies::claim(Schema schema) const {
  const std::string path = schema_file(schema.id());
  const std::string digest = digest_of(schema);
  const Buffer content =
      backup::encode_archive({{kDigestNode, digest}, {schema_node(schema.id()), encode_node(schema)}});
  const Result<bool> created = co_await files_.create(loop_, path, content, deadline_);
  // Released versions served the registry on any S3 store. Health warns of one that lacks the condition.
  if (created.code() == ErrorCode::kInvalidConfig && store_kind_of(path) == StoreKind::kS3) {
    if (!STROM_CO_TRY(co_await can_claim(schema))) co_return false;
    STROM_CO_TRY(co_await files_.write(loop_, path, content, deadline_));
    co_return true;
  }
  if (STROM_CO_TRY(created)) co_return true;
  auto read = co_await backup::read_archive(files_, loop_, path, deadline_);
  if (read.code() == ErrorCode::kCorruptRecord) co_return false;
  const auto known = STROM_CO_TRY(std::move(read));
  if (!known || backup::data_of(*known, kDigestNode) != digest) co_return false;
  if (!known->contains(schema_node(schema.id())))
    STROM_CO_TRY(co_await files_.write(loop_, path, content, deadline_));
  co_return true;
}

Task<Result<bool>> RemoteCopies::can_claim(Schema schema) const {
  auto read = co_await backup::read_archive(files_, loop_, schema_file(schema.id()), deadline_);
  if (read.code() == ErrorCode::kCorruptRecord) co_return false;
  const auto known = STROM_CO_TRY(std::move(read));
  co_return !known || backup::data_of(*known, kDigestNode) == digest_of(schema);
}

// An ID is taken if an earlier commit has failed, or if the metadata store was rolled back.
Task<Result<int32_t>> RemoteCopies::claim_from(int64_t first, Schema schema) const {
  for (int64_t id = first; id <= INT32_MAX; ++id) {
    schema.set_id(static_cast<int32_t>(id));
    if (STROM_CO_TRY(co_await claim(schema))) co_return schema.id();
    for (const fs::FileEntry& entry : STROM_CO_TRY(co_await files_.list(loop_, directory(), deadline_)))
      id = std::max<int64_t>(id, next_id_after(id_of_file(entry.name).value_or(0)) - 1);
    log_warn("registry", "skipping schema IDs that only remote storage knows first={} last={}", schema.id(),
             id);
  }
  co_return model::registry_error(model::RegistryCode::kNotPermitted, "the highest schema ID, {}, is taken",
                                  INT32_MAX);
}

Task<Result<std::optional<Schema>>> RemoteCopies::read_schema(int32_t id) const {
  const auto file = STROM_CO_TRY(co_await backup::read_archive(files_, loop_, schema_file(id), deadline_));
  if (!file || !file->contains(schema_node(id))) co_return std::optional<Schema>();
  co_return std::optional(STROM_CO_TRY(parse_schema(file->at(schema_node(id)))));
}

Task<Status> RemoteCopies::erase_schema(fs::ReleasePermit, int32_t id, std::string digest) const {
  return files_.write(loop_, schema_file(id), backup::encode_archive({{kDigestNode, std::move(digest)}}),
                      deadline_);
}

Task<Status> RemoteCopies::write_subject(const Subject& subject) const {
  const std::string key = subject_key(subject.name());
  return files_.write(loop_, fmt::format("{}/{}{}", directory(), kSubjectFilePrefix, key),
                      backup::encode_archive({{subject_node(key), encode_node(subject)}}), deadline_);
}

Task<Result<Subject>> RemoteCopies::read_subject(std::string key) const {
  auto read = co_await backup::read_archive(
      files_, loop_, fmt::format("{}/{}{}", directory(), kSubjectFilePrefix, key), deadline_);
  if (read.code() == ErrorCode::kCorruptRecord) co_return Subject();
  const auto file = STROM_CO_TRY(std::move(read));
  if (!file) co_return Subject();
  co_return parse_subject(backup::data_of(*file, subject_node(key)));
}

Task<Status> RemoteCopies::write_missing(const Catalog& catalog) const {
  std::set<std::string> names;
  for (const fs::FileEntry& entry : STROM_CO_TRY(co_await files_.list(loop_, directory(), deadline_)))
    names.insert(entry.name);
  std::vector<Schema> schemas;
  std::vector<Subject> subjects;
  for (const auto& [id, entry] : catalog.schemas) {
    if (!names.contains(fmt::format("{}{}", kSchemaFilePrefix, id))) schemas.push_back(entry.schema);
  }
  for (const auto& [key, subject] : catalog.subjects) {
    if (!names.contains(fmt::format("{}{}", kSubjectFilePrefix, key))) subjects.push_back(subject);
  }
  for (Schema& schema : schemas) STROM_CO_TRY(co_await claim(std::move(schema)));
  for (const Subject& subject : subjects) STROM_CO_TRY(co_await write_subject(subject));
  co_return Status();
}

}  // namespace strom::server::schemas
