// GET_FILESYSTEM_SECURITY_TOKEN: what clients need to read remote files themselves: temporary credentials for
// S3, nothing for a local file system.
#include "rpc/proto/remote_log.pb.h"
#include "rpc/typed.h"
#include "server/access/client_tokens.h"
#include "server/access/lake_tokens.h"
#include "server/convert/names.h"
#include "server/core/handlers.h"

namespace strom::server {

namespace {

async::Task<Result<proto::GetFileSystemSecurityTokenResponse>> token_response(
    async::Task<Result<fs::AccessToken>> issuing) {
  const auto token = co_await std::move(issuing);
  if (!token.ok()) co_return token.error();
  proto::GetFileSystemSecurityTokenResponse response;
  response.set_schema(token->scheme);
  response.set_token(token->token);
  if (token->expires_ms) response.set_expiration_time(*token->expires_ms);
  for (const auto& [key, value] : token->settings) {
    proto::PbKeyValue& setting = *response.add_addition_info();
    setting.set_key(key);
    setting.set_value(value);
  }
  co_return response;
}

}  // namespace

void serve_get_file_system_security_token(rpc::Dispatcher& dispatcher, Services& services) {
  rpc::serve<rpc::ApiKey::kGetFileSystemSecurityToken>(
      dispatcher,
      [&services, lakes = std::make_shared<LakeTokens>(services)](
          const rpc::RequestContext& context, const proto::GetFileSystemSecurityTokenRequest& request) {
        const rpc::Session& session = context.connection->session;
        if (request.has_lake_table())
          return token_response(lakes->issue(session, table_path(request.lake_table())));
        return token_response(client_token(services, session));
      });
}

}  // namespace strom::server
