// LakeTokens: S3 tokens that read one table's lake files, like those that the Iceberg catalog vends. Lives
// on: one shard. Written down in docs/operations/security.md.
#pragma once

#include <memory>

#include "model/table_path.h"
#include "rpc/context.h"
#include "server/core/context.h"

namespace strom::catalog {
class Warehouse;
}  // namespace strom::catalog

namespace strom::server {

class LakeTokens {
 public:
  explicit LakeTokens(const Services& services) : services_(services) {}

  // kAuthorization without READ on the table. kSecurityToken if no token can cover its lake files.
  async::Task<Result<fs::AccessToken>> issue(rpc::Session session, model::TablePath path);

 private:
  const Services& services_;
  std::shared_ptr<catalog::Warehouse> own_store_;  // It serves a warehouse with S3 settings of its own.
};

}  // namespace strom::server
