#include "client/remote_storage.h"

#include <algorithm>

#include "client/call.h"
#include "fs/uri.h"
#include "rpc/proto/remote_log.pb.h"

namespace strom::client {

using async::Deadline;
using async::Task;

Task<Result<fs::AccessToken>> request_storage_token(Connection& connection,
                                                    std::optional<model::TablePath> lake_table,
                                                    Deadline deadline) {
  proto::GetFileSystemSecurityTokenRequest request;
  if (lake_table) set_path(request.mutable_lake_table(), *lake_table);
  const auto response = STROM_CO_TRY(
      co_await ask_any<rpc::ApiKey::kGetFileSystemSecurityToken>(connection, std::move(request), deadline));
  fs::AccessToken token{.scheme = response.schema(), .token = response.token()};
  if (response.has_expiration_time()) token.expires_ms = response.expiration_time();
  for (const auto& setting : response.addition_info())
    token.settings.emplace_back(setting.key(), setting.value());
  co_return token;
}

Task<Result<std::shared_ptr<fs::FileSystem>>> RemoteStorage::open(std::string directory, Deadline deadline) {
  async::Runtime& runtime = connection_.runtime();
  if (fs::local_path(directory).ok())
    co_return std::shared_ptr<fs::FileSystem>(STROM_CO_TRY(fs::open_file_system(runtime, directory)));
  const FileSystemFactory& factory = connection_.options().file_systems;
  if (!factory) {
    co_return make_error(ErrorCode::kInvalidConfig,
                         "the records are stored in {}, and this server does not read them for clients; set "
                         "ConnectionOptions::file_systems",
                         directory);
  }
  const auto turn = co_await opening_.next();
  if (store_ != nullptr && connection_.loop().now() < renew_at_) co_return store_;
  const fs::AccessToken token =
      STROM_CO_TRY(co_await request_storage_token(connection_, std::nullopt, deadline));
  store_ = STROM_CO_TRY(factory(runtime, directory, token));
  renew_at_ = async::Instant::never();
  if (token.expires_ms) {
    constexpr int64_t kMaxLifetimeMs = 86'400'000;
    const int64_t now_ms = runtime.clock().wall_ms();
    const Millis lifetime(std::clamp(*token.expires_ms, now_ms, now_ms + kMaxLifetimeMs) - now_ms);
    renew_at_ = connection_.loop().now() + lifetime / 4 * 3;
  }
  co_return store_;
}

Task<Result<Buffer>> RemoteStorage::read_range(std::string uri, uint64_t offset, uint64_t length,
                                               Deadline deadline) {
  const auto files = STROM_CO_TRY(co_await open(async::parent_path(uri), deadline));
  auto bytes = co_await files->read_range(connection_.loop(), std::move(uri), offset, length, deadline);
  // The token may have been revoked.
  if (!bytes.ok() && !deadline.stopped() && files == store_) store_ = nullptr;
  co_return bytes;
}

}  // namespace strom::client
