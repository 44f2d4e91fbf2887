#include "model/server_registration.h"

#include <nlohmann/json.hpp>

#include "base/endian.h"
#include "base/parse_integer.h"
#include "model/json.h"

namespace strom::model {
namespace {

constexpr ErrorCode kCode = ErrorCode::kUnknownServerError;

// Version 1 of both kinds of servers had one host and port.
Result<std::vector<Endpoint>> endpoints_from(const JsonObject& object,
                                             std::string_view listener_of_version_1) {
  int32_t version = STROM_TRY(object.int32("version"));
  if (version == 1) {
    Endpoint endpoint{.listener = std::string(listener_of_version_1),
                      .host = STROM_TRY(object.text("host")),
                      .port = STROM_TRY(object.int32("port"))};
    return std::vector<Endpoint>{std::move(endpoint)};
  }
  std::string text = STROM_TRY(object.text("listeners"));
  Result<std::vector<Endpoint>> endpoints = parse_endpoints(text);
  if (!endpoints.ok()) return make_error(kCode, "server node: {}", endpoints.error().message);
  return endpoints;
}

Result<ServerId> server_id(std::string_view name, std::string_view what) {
  if (const auto server = parse_integer<int32_t>(name)) return ServerId(*server);
  return make_error(kCode, "{}: invalid server ID '{}'", what, name);
}

// A member that servers of Fluss neither write nor look at.
Result<ServerLife> life_from(const JsonObject& server) {
  const Json* own = server.find(kOwnMember);
  if (own == nullptr) return ServerLife();
  JsonObject object(*own, kCode, "tablet server node");
  STROM_TRY(object.check());
  if (object.find("incarnation") == nullptr) return ServerLife();
  return ServerLife{Incarnation(STROM_TRY(object.int64("incarnation"))),
                    Incarnation(STROM_TRY(object.int64("intact_since")))};
}

}  // namespace

std::string CoordinatorAddress::to_json() const {
  return dump_json(Json{{"version", 2}, {"id", id}, {"listeners", to_string(endpoints)}});
}

Result<CoordinatorAddress> CoordinatorAddress::parse_json(std::string_view json) {
  Json document = STROM_TRY(parse_json_object(json, kCode));
  JsonObject object(document, kCode, "coordinator node");
  std::string id = STROM_TRY(object.text("id"));
  return CoordinatorAddress{std::move(id), STROM_TRY(endpoints_from(object, "CLIENT"))};
}

std::string TabletServerRegistration::to_json() const {
  Json json = {{"version", 4}, {"listeners", to_string(endpoints)}, {"register_timestamp", registered.value}};
  if (rack) json["rack"] = *rack;
  if (cpu_cores) json["cpu_cores"] = *cpu_cores;
  if (memory_bytes) json["memory_bytes"] = *memory_bytes;
  if (life != ServerLife()) {
    json[kOwnMember] = {{"incarnation", life.incarnation.value}, {"intact_since", life.intact_since.value}};
  }
  return dump_json(json);
}

Result<TabletServerRegistration> TabletServerRegistration::parse_json(std::string_view json) {
  Json document = STROM_TRY(parse_json_object(json, kCode));
  JsonObject object(document, kCode, "tablet server node");
  TabletServerRegistration server;
  server.endpoints = STROM_TRY(endpoints_from(object, "FLUSS"));
  server.registered = Timestamp(STROM_TRY(object.int64("register_timestamp")));
  server.rack = STROM_TRY(object.optional_text("rack"));
  if (const Json* cores = object.find("cpu_cores")) {
    if (!cores->is_number())
      return make_error(kCode, "tablet server node: expected 'cpu_cores' to be a number");
    server.cpu_cores = cores->get<double>();
  }
  server.memory_bytes = STROM_TRY(object.optional_int64("memory_bytes"));
  server.life = STROM_TRY(life_from(object));
  return server;
}

std::string_view to_string(ServerTag tag) {
  return tag == ServerTag::kPermanentOffline ? "PERMANENT_OFFLINE" : "TEMPORARY_OFFLINE";
}

std::string ServerTags::to_json() const {
  Json by_server = Json::object();
  for (const auto& [server, tag] : tags) by_server[fmt::to_string(server.value)] = static_cast<int32_t>(tag);
  return dump_json(Json{{"version", 1}, {"server_tags", std::move(by_server)}});
}

Result<ServerTags> ServerTags::parse_json(std::string_view json) {
  Json document = STROM_TRY(parse_json_object(json, kCode));
  const Json& by_server = *STROM_TRY(JsonObject(document, kCode, "server tags node").get("server_tags"));
  JsonObject object(by_server, kCode, "server tags node");
  STROM_TRY(object.check());
  ServerTags result;
  for (const auto& [name, value] : by_server.items()) {
    const ServerId server = STROM_TRY(server_id(name, "server tags node"));
    int32_t tag = STROM_TRY(object.int32(name));
    if (tag != 0 && tag != 1) return make_error(kCode, "server tags node: unknown tag {}", tag);
    result.tags[server] = static_cast<ServerTag>(tag);
  }
  return result;
}

std::string KnownServers::to_json() const {
  Json by_server = Json::object();
  for (const auto& [server, incarnation] : incarnations)
    by_server[fmt::to_string(server.value)] = incarnation.value;
  return dump_json(Json{{"version", 1}, {"incarnations", std::move(by_server)}});
}

Result<KnownServers> KnownServers::parse_json(std::string_view json) {
  constexpr std::string_view kWhat = "known servers node";
  Json document = STROM_TRY(parse_json_object(json, kCode));
  const Json& by_server = *STROM_TRY(JsonObject(document, kCode, kWhat).get("incarnations"));
  JsonObject object(by_server, kCode, kWhat);
  STROM_TRY(object.check());
  KnownServers result;
  for (const auto& [name, value] : by_server.items()) {
    const ServerId server = STROM_TRY(server_id(name, kWhat));
    result.incarnations[server] = Incarnation(STROM_TRY(object.int64(name)));
  }
  return result;
}

std::string DynamicConfig::to_json() const {
  Json configs = Json::object();
  for (const auto& [key, value] : entries) configs[key] = value ? Json(*value) : Json(nullptr);
  return dump_json(Json{{"version", 1}, {"configs", std::move(configs)}});
}

Result<DynamicConfig> DynamicConfig::parse_json(std::string_view json) {
  Json document = STROM_TRY(parse_json_object(json, kCode));
  const Json& configs = *STROM_TRY(JsonObject(document, kCode, "config node").get("configs"));
  JsonObject object(configs, kCode, "config node");
  STROM_TRY(object.check());
  DynamicConfig result;
  for (const auto& [key, value] : configs.items()) {
    result.entries.emplace_back(key, STROM_TRY(object.optional_text(key)));
  }
  return result;
}

Buffer encode_counter(int64_t value) {
  Buffer bytes(sizeof(value));
  store_be(bytes.data(), value);
  return bytes;
}

Result<int64_t> decode_counter(ByteView bytes) {
  if (bytes.empty()) return 0;
  if (bytes.size() != sizeof(int64_t)) {
    return make_error(kCode, "counter node: expected 8 bytes, found {}", bytes.size());
  }
  return load_be<int64_t>(bytes.data());
}

std::string encode_coordinator_epoch(CoordinatorEpoch epoch) { return fmt::to_string(epoch.value); }

Result<CoordinatorEpoch> decode_coordinator_epoch(std::string_view text) {
  if (const auto epoch = parse_integer<int32_t>(text)) return CoordinatorEpoch(*epoch);
  return make_error(kCode, "coordinator epoch node: expected a decimal number, found '{}'", text);
}

}  // namespace strom::model
