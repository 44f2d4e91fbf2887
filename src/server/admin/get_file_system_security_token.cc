// GET_FILESYSTEM_SECURITY_TOKEN: what clients need to read remote files themselves: temporary credentials for
// S3, nothing for a local file system.
#include "rpc/proto/remote_log.pb.h"
#include "rpc/typed.h"
#include "server/handlers.h"
#include "server/remote_storage.h"

namespace strom::server {

namespace {

async::Task<Result<proto::GetFileSystemSecurityTokenResponse>> get_token(const Services& services) {
  auto roots = STROM_CO_TRY(co_await listed_remote_roots(services));
  const auto token = co_await services.facts().remote->access_token(services.loop(), std::move(roots));
  if (!token.ok()) co_return Error{ErrorCode::kSecurityToken, token.error().message};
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
      dispatcher, [&services](rpc::RequestContext, proto::GetFileSystemSecurityTokenRequest) {
        return get_token(services);
      });
}

}  // namespace strom::server
