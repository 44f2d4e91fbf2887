// Store: a server's copy of the registry's nodes, loaded at the first request, and the commits that change
// them. Lives on: the home shard. Rationale: docs/decisions/0074-schema-registry.md.
#pragma once

#include "async/turns.h"
#include "coordinator/coordinator.h"
#include "metastore/metastore.h"
#include "model/ids.h"
#include "server/schemas/change.h"
#include "server/schemas/mirrors.h"
#include "server/schemas/remote_copies.h"

namespace strom::server::schemas {

class Store {
 public:
  // Both outlive it.
  Store(metastore::Metastore& metastore, async::EventLoop& loop)
      : metastore_(metastore), loop_(loop), loads_(loop), writes_(loop) {}

  // Afterwards the catalog has every change that any server acknowledged before the call. Unless there is a
  // new one, this reads a single node.
  async::Task<Status> refresh();
  // It can change at any suspension.
  const Catalog& catalog() const { return catalog_; }

  // Has the errors of plan_change(). After any other error, the change may have been made.
  async::Task<Result<proto::AlterRegistryResponse>> alter(proto::AlterRegistryRequest request,
                                                          coordinator::Coordinator& active,
                                                          RemoteCopies copies, model::Timestamp now,
                                                          Mirrors mirrors);
  // Commits each entry that changes something. It can be repeated after an error.
  async::Task<Result<proto::ImportSchemasResponse>> import_entries(proto::ImportSchemasRequest request,
                                                                   coordinator::Coordinator& active,
                                                                   RemoteCopies copies, model::Timestamp now,
                                                                   Mirrors mirrors);

  // In a cluster with diskless tables, fails unless remote storage has this subject of the catalog. Otherwise
  // a repeated registration would be acknowledged without its copy.
  async::Task<Status> require_copy(const Subject& subject, RemoteCopies copies);
  // Writes the copies that a failure or a former coordinator has left out, and sets copy_status().
  async::Task<void> retry_copies(RemoteCopies copies);
  // An error while remote storage may lack an acknowledged change.
  const Status& copy_status() const { return copy_status_; }

 private:
  // The caller holds a turn of `writes_`, and has planned the change on a refreshed catalog.
  async::Task<Result<proto::AlterRegistryResponse>> commit(Change change, Head head, bool erases,
                                                           coordinator::Coordinator& active,
                                                           const RemoteCopies& copies, model::Timestamp now);
  async::Task<Status> check_copies(const RemoteCopies& copies, std::string subject);
  bool is_current(const std::optional<metastore::Node>& head) const;
  async::Task<Status> repair_copies(const RemoteCopies& copies);
  async::Task<Status> load(std::optional<metastore::Node> node);
  async::Task<Result<Catalog>> read_catalog(std::vector<std::string> keys, std::vector<int64_t>& ids,
                                            bool all);

  metastore::Metastore& metastore_;
  async::EventLoop& loop_;
  async::Turns loads_;
  async::Turns writes_;
  std::optional<metastore::Node> head_node_;
  Buffer copied_head_;  // of the last change that this process has committed and copied
  Status copy_status_;
  std::string confirmed_change_;  // the last one whose copy require_copy() has seen
  Head head_;
  Catalog catalog_;  // at least as new as the head
};

}  // namespace strom::server::schemas
