#include "proxy/addresses.h"

#include <algorithm>
#include <array>

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

namespace strom::proxy {
namespace {

using protozero::pbf_wire_type;

constexpr size_t kMaxHostBytes = 255;

// Field numbers: of the servers in the response, and of the address in a server.
struct AddressFields {
  rpc::ApiKey api;
  std::array<uint32_t, 2> servers;
  uint32_t host;
  uint32_t port;
};
constexpr AddressFields kAddressFields[] = {
    {rpc::ApiKey::kGetMetadata, {1, 2}, 2, 3},       // MetadataResponse, PbServerNode
    {rpc::ApiKey::kGetClusterStatus, {3, 4}, 3, 4},  // GetClusterStatusResponse, PbClusterServer
};

const AddressFields* address_fields(rpc::ApiKey api) {
  const auto* found = std::ranges::find(kAddressFields, api, &AddressFields::api);
  return found != std::end(kAddressFields) ? found : nullptr;
}

// Skips the current field, which began at `start`, and appends it to `out`.
void copy_field(protozero::pbf_reader& reader, const char* start, std::string& out) {
  reader.skip();
  out.append(start, reader.data().data());
}

Result<std::string> rewrite_server(protozero::pbf_reader reader, const AddressFields& fields,
                                   const MapAddress& map) {
  std::string out;
  std::optional<async::Address> address;
  for (const char* start = reader.data().data(); reader.next(); start = reader.data().data()) {
    if (reader.tag() != fields.host && reader.tag() != fields.port) {
      copy_field(reader, start, out);
      continue;
    }
    if (!address) address.emplace();
    if (reader.tag_and_type() == protozero::tag_and_type(fields.host, pbf_wire_type::length_delimited)) {
      address->host = reader.get_string();
    } else if (reader.tag_and_type() == protozero::tag_and_type(fields.port, pbf_wire_type::varint)) {
      address->port = reader.get_int32();
    } else {
      return make_error(ErrorCode::kNetwork, "field {} of a server has the wrong type", reader.tag());
    }
  }
  if (!address) return out;
  const bool printable =
      std::ranges::all_of(address->host, [](unsigned char c) { return c > ' ' && c <= '~'; });
  if (!printable || address->host.empty() || address->host.size() > kMaxHostBytes || address->port < 1 ||
      address->port > UINT16_MAX) {
    return make_error(ErrorCode::kNetwork, "a server has an invalid host or port");
  }
  const async::Address mapped = STROM_TRY(map(*address));
  protozero::pbf_writer writer(out);
  writer.add_string(fields.host, mapped.host);
  writer.add_int32(fields.port, mapped.port);
  return out;
}

}  // namespace

bool carries_addresses(int16_t api_key) { return address_fields(rpc::ApiKey(api_key)) != nullptr; }

Result<std::string> rewrite_addresses(rpc::ApiKey api, ByteView body, const MapAddress& map) try {
  const AddressFields* fields = address_fields(api);
  STROM_CHECK(fields != nullptr, "{} has no addresses", api);
  std::string out;
  const std::string_view text = as_text(body);
  protozero::pbf_reader reader(protozero::data_view(text.data(), text.size()));
  for (const char* start = reader.data().data(); reader.next(); start = reader.data().data()) {
    const uint32_t tag = reader.tag();
    if (std::ranges::find(fields->servers, tag) == fields->servers.end()) {
      copy_field(reader, start, out);
    } else if (reader.wire_type() == pbf_wire_type::length_delimited) {
      const std::string server = STROM_TRY(rewrite_server(reader.get_message(), *fields, map));
      protozero::pbf_writer(out).add_string(tag, server);
    } else {
      return make_error(ErrorCode::kNetwork, "field {} has the wrong type", tag);
    }
  }
  return out;
} catch (const protozero::exception& error) {
  return make_error(ErrorCode::kNetwork, "malformed message: {}", error.what());
}

}  // namespace strom::proxy
