#include "rpc/dispatcher.h"

#include "rpc/codec.h"
#include "rpc/permission.h"
#include "rpc/proto/connection.pb.h"

namespace strom::rpc {
namespace {

size_t row_index(const ApiRow& row) { return static_cast<size_t>(&row - api_table().data()); }

// Without authentication there is nothing to prove: a client that tries another protocol is told so.
Response authenticate_plaintext(const Slice& body) {
  auto request = parse_message<proto::AuthenticateRequest>(body);
  if (!request.ok()) return std::move(request).error();
  if (request->protocol() != "PLAINTEXT") {
    return make_error(ErrorCode::kAuthenticate,
                      "this listener uses PLAINTEXT, but the client requested {}: set "
                      "client.security.protocol to PLAINTEXT",
                      request->protocol());
  }
  return reply(proto::AuthenticateResponse());
}

}  // namespace

std::string client_software_of(const Slice& body) {
  constexpr size_t kMaxNameBytes = 64;
  const auto request = parse_message<proto::ApiVersionsRequest>(body);
  return request.ok() ? request->client_software_name().substr(0, kMaxNameBytes) : std::string();
}

Dispatcher::Dispatcher(std::optional<ServerType> server_type)
    : server_type_(server_type), handlers_(api_table().size()) {
  handlers_[row_index(api_row(ApiKey::kApiVersions))] = [this](RequestContext context, Slice body) {
    return async::ready<Response>(api_versions(context, body));
  };
  handlers_[row_index(api_row(ApiKey::kAuthenticate))] = [](RequestContext, Slice body) {
    return async::ready<Response>(authenticate_plaintext(body));
  };
}

void Dispatcher::on(ApiKey key, Handler handler) {
  Handler& place = handlers_[row_index(api_row(key))];
  STROM_CHECK(place == nullptr, "{} is registered twice", key);
  place = std::move(handler);
}

bool Dispatcher::serves(ApiKey key) const { return handlers_[row_index(api_row(key))] != nullptr; }

void Dispatcher::precede(ApiKey key, std::function<Status(const RequestContext&, const Slice& body)> check) {
  Handler& place = handlers_[row_index(api_row(key))];
  STROM_CHECK(place != nullptr, "{} is not registered", key);
  place = [check = std::move(check), handler = std::move(place)](RequestContext context, Slice body) {
    if (Status passed = check(context, body); !passed.ok())
      return async::ready<Response>(std::move(passed).error());
    return handler(std::move(context), std::move(body));
  };
}

async::Task<Response> Dispatcher::dispatch(RequestContext context, Slice body) const {
  const ApiRow* row = find_api(static_cast<int16_t>(context.api));
  if (row == nullptr || handlers_[row_index(*row)] == nullptr) {
    return async::ready<Response>(
        make_error(ErrorCode::kUnsupportedVersion, "this server does not support {}", context.api));
  }
  if (context.version < row->min_version || context.version > row->max_version) {
    return async::ready<Response>(
        make_error(ErrorCode::kUnsupportedVersion, "{} version {} is not supported; valid versions: {} to {}",
                   context.api, context.version, row->min_version, row->max_version));
  }
  if (guard_ != nullptr) return guard_(*row, handlers_[row_index(*row)], std::move(context), std::move(body));
  if (Status allowed = authorize(*row, *context.connection); !allowed.ok()) {
    return async::ready<Response>(std::move(allowed).error());
  }
  return handlers_[row_index(*row)](std::move(context), std::move(body));
}

Response Dispatcher::api_versions(const RequestContext& context, const Slice& body) const {
  auto request = parse_message<proto::ApiVersionsRequest>(body);
  if (!request.ok()) return std::move(request).error();
  if (observer_ != nullptr)
    observer_(*context.connection, request->client_software_name(), request->client_software_version());
  proto::ApiVersionsResponse response;
  for (const ApiRow& row : api_table()) {
    if (handlers_[row_index(row)] == nullptr) continue;
    auto* version = response.add_api_versions();
    version->set_api_key(static_cast<int32_t>(row.key));
    version->set_min_version(row.min_version);
    version->set_max_version(row.max_version);
  }
  if (server_type_) response.set_server_type(static_cast<int32_t>(*server_type_));
  return reply(response);
}

}  // namespace strom::rpc
