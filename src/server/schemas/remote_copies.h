// RemoteCopies: the registry's files in remote storage, which outlive a rollback or the loss of the metadata
// store. A schema's file is created before its ID is issued, and never removed, so no ID is issued for two
// schemas. Any loop. Format: docs/formats/schema-registry.md.
#pragma once

#include "fs/release_permit.h"
#include "server/schemas/catalog.h"
#include "server/storage/archive.h"

namespace strom::server::schemas {

inline constexpr std::string_view kCopiesDir = "strom/registry";
inline constexpr std::string_view kSubjectFilePrefix = "subject-";

// Returns nothing unless this is the name of a schema's file.
std::optional<int32_t> id_of_file(std::string_view name);

class RemoteCopies {
 public:
  // `files` and `loop` outlive it. `deadline` applies to all calls together.
  RemoteCopies(fs::FileSystem& files, async::EventLoop& loop, async::Deadline deadline)
      : files_(files), loop_(loop), deadline_(deadline) {}

  async::Deadline deadline() const { return deadline_; }
  // Binds the schema's ID to it permanently. Returns false if the ID belongs to another schema.
  async::Task<Result<bool>> claim(Schema schema) const;
  // Returns what claim() would, and writes nothing.
  async::Task<Result<bool>> can_claim(Schema schema) const;
  // Claims and returns an ID that is at least `first`.
  async::Task<Result<int32_t>> claim_from(int64_t first, Schema schema) const;
  // Returns nothing if the ID was never claimed, or its schema was erased.
  async::Task<Result<std::optional<Schema>>> read_schema(int32_t id) const;
  // Removes the text and keeps the claim.
  async::Task<Status> erase_schema(fs::ReleasePermit permit, int32_t id, std::string digest) const;
  async::Task<Status> write_subject(const Subject& subject) const;
  // Returns an unused subject if its file is missing or corrupt.
  async::Task<Result<Subject>> read_subject(std::string key) const;
  // Writes the files that the catalog's schemas and subjects lack. `catalog` may change meanwhile.
  async::Task<Status> write_missing(const Catalog& catalog) const;

 private:
  std::string directory() const;
  std::string schema_file(int32_t id) const;

  fs::FileSystem& files_;
  async::EventLoop& loop_;
  const async::Deadline deadline_;
};

}  // namespace strom::server::schemas
