#include "scan/lake_access.h"

#include "client/own_rights.h"

namespace strom::scan {

Status check_lake_access(const Source& source, const model::TablePath& table) {
  Status allowed = source.ask([&](client::Admin&, async::Deadline until) {
    return client::check_read(source.connection, table, until);
  });
  if (allowed.ok() || allowed.code() != ErrorCode::kUnsupportedVersion) return allowed;
  // Fluss cannot be asked. That matters only if it has users, and the files would be read on behalf of one.
  const rpc::ClientSecurity& login = source.connection.options().security;
  if (!source.delegated || (login.user.empty() && login.act_as.empty())) return {};
  return make_error(ErrorCode::kAuthorization,
                    "the server cannot confirm READ on lake table {}; query it with `strom sql` and your own "
                    "warehouse credentials",
                    table);
}

}  // namespace strom::scan
