#include "tests/fuzz/proxy_inputs.h"

#include "cli/login/profiles.h"
#include "proxy/relay.h"

namespace strom::fuzz {
namespace {

// What the client gets when the streams arrive in pieces of `step` bytes; nothing if the connection ends.
std::optional<Buffer> relay_in_steps(ByteView requests, ByteView responses, size_t step) {
  proxy::Relay relay([](const async::Address& server) -> Result<async::Address> {
    return async::Address{"localhost", server.port};
  });
  for (Choices rest(requests); !rest.empty();) {
    if (!relay.from_client(rest.take(step)).ok()) return std::nullopt;
  }
  Buffer out;
  for (Choices rest(responses); !rest.empty();) {
    const auto forwarded = relay.from_server(Slice::copy(rest.take(step)));
    if (!forwarded.ok()) return std::nullopt;
    append(out, forwarded->flatten().view());
  }
  return out;
}

}  // namespace

void proxy_streams(ByteView input) {
  Choices choices(input);
  const size_t step = 1 + choices.byte();
  const ByteView requests = choices.take(choices.byte());
  const auto whole = relay_in_steps(requests, choices.rest(), input.size() + 1);
  STROM_CHECK(whole == relay_in_steps(requests, choices.rest(), step), "pieces of {} bytes change the output",
              step);
}

std::vector<Buffer> proxy_stream_seeds() {
  std::vector<Buffer> seeds;
  const std::pair<rpc::ApiKey, std::string_view> cases[] = {
      {rpc::ApiKey::kGetMetadata,
       "\x0A\x0A\x08\x01\x12\x04host\x18\x09\x12\x07\x08\x02\x12\x01h\x18\x0A\x1A\x01x"},
      {rpc::ApiKey::kGetClusterStatus, "\x0A\x03red\x1A\x0A\x08\x01\x1A\x04host\x20\x09"},
      {rpc::ApiKey::kFetchLog, "records"}};
  for (const auto& [api, body] : cases) {
    const rpc::RequestId id(5);
    const Slice request = rpc::encode_request({static_cast<int16_t>(api), 0, id}, {}).flatten();
    seeds.push_back(seed({2, request.size()}, request.view()));
    append(seeds.back(), rpc::encode_response(id, Slice::copy(as_bytes(body))).flatten().view());
    append(seeds.back(), rpc::encode_server_failure({ErrorCode::kNetwork, "closing"}).view());
  }
  return seeds;
}

void profile_files(ByteView input) {
  const auto parsed = app::parse_profiles(as_text(input), "profiles");
  if (!parsed.ok()) return;
  std::string written;
  for (const auto& [name, profile] : *parsed) {
    written += fmt::format("[{}]\n", name);
    for (const auto& [key, value] : profile) written += fmt::format("{} = \"{}\"\n", key, value);
  }
  if (written.size() > app::kMaxProfilesBytes) return;
  STROM_CHECK(app::parse_profiles(written, "written").value() == *parsed, "the profiles do not round-trip");
}

std::vector<Buffer> profile_file_seeds() {
  return {seed({}, "# comment\r\n[default]\nserver = a:1,b:2\nuser=alice\npassword = \" #=x \"\n"),
          seed({}, "\xEF\xBB\xBF[a.b]\ntls = true\n[c]\nclient.security.sasl.username = bob\n")};
}

}  // namespace strom::fuzz
