// CopiedTables: tables of a backup copy on their way into a cluster's remote storage, under new roots, names
// and IDs. It only reads the copy. Lives on: one loop. Format: docs/formats/backup.md. Fluss has no
// counterpart.
//     add() each table -> verify() -> write()
#pragma once

#include "backup_copy/transfer.h"
#include "backup_copy/vault.h"
#include "model/lake_rebase.h"
#include "server/backup/rebase.h"
#include "server/backup/restore.h"

namespace strom::server::backup {

class CopiedTables {
 public:
  using OnProgress = std::function<void(const backup_copy::Progress&)>;

  // All outlive it. `files` is the remote storage of the cluster that gets the tables.
  CopiedTables(const backup_copy::Vault& vault, const backup_copy::Checkpoint& checkpoint,
               fs::FileSystem& files, async::EventLoop& loop)
      : vault_(vault), checkpoint_(checkpoint), files_(files), loop_(loop) {}

  // Fails with kCorruptRecord if the checkpoint lacks the table, or has a file that is not the table's.
  Status add(const model::TablePath& path, TableRebase::Target target);
  // Adds the start offsets of producers, with their nodes.
  Status add_producers();

  // Skips the files that an interrupted restore of the same checkpoint has written.
  async::Task<Status> skip_written();
  // Checks the size and checksum of every file that is still needed, also of the lake tables. Returns what is
  // missing or corrupt, which write() and lake_imports() then leave out.
  async::Task<Result<std::vector<std::string>>> verify(OnProgress on_progress);
  // Writes all but the lake tables' files, and verifies them again as it reads them.
  async::Task<Status> write(OnProgress on_progress);

  // The nodes of the added tables, without those of their databases.
  const Nodes& nodes() const { return nodes_; }
  const std::vector<std::string>& warnings() const { return warnings_; }
  // Returns what creates the lake tables for `cluster`, except for LakeRebase::copy.
  Result<std::vector<model::LakeRebase>> lake_imports(const std::string& cluster) const;
  // Returns the earliest time at which a remote segment ends, once verify() has read the manifests.
  std::optional<model::Timestamp> oldest_segment() const;
  // Describes the tables as the checkpoint has them.
  Result<std::vector<RestoredTable>> describe() const;

 private:
  struct Table {
    const backup_copy::TableCopy* copy;
    TableRebase rebase;
    bool has_lake_damage = false;
  };
  struct Document {
    const backup_copy::File* file;
    size_t table;
    std::string to;
  };

  Status trim_lake_node(const Table& table);
  async::Task<Status> load_document(Document document);
  async::Task<Status> load_documents(std::vector<std::string>& damage);

  const backup_copy::Vault& vault_;
  const backup_copy::Checkpoint& checkpoint_;
  fs::FileSystem& files_;
  async::EventLoop& loop_;
  std::vector<Table> tables_;
  Nodes nodes_;
  std::vector<backup_copy::Move> moves_;
  std::vector<Document> unread_;
  Documents documents_;
  backup_copy::Progress progress_;
  std::vector<std::string> warnings_;
};

// Returns a table of `nodes` with its newest schema.
Result<model::TableInfo> table_info_in(const Nodes& nodes, const model::TablePath& path);
// The error for a copy with these missing or corrupt files.
Error damaged_copy(std::vector<std::string> damage, std::string_view remedy);

}  // namespace strom::server::backup
