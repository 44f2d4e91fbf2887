// Arrow's Flight library contains gRPC, but comes with neither gRPC's headers nor its symbols. The types here
// therefore have the layout of the few gRPC types that hold a server's options. They are valid only for the
// build that tools/fetch_arrow pins, and tests/process/sql/test_flight.py checks the effect.
#include "sql/flight/grpc_limits.h"

#include <climits>
#include <memory>
#include <span>
#include <vector>

#include <link.h>

#include "base/bytes.h"
#include "sql/pinned.h"

namespace strom::sql {

namespace {

// Pings end the calls of a client that has vanished without closing its connection.
constexpr int kGrpcPingIntervalMs = 300'000;
constexpr int kGrpcPingTimeoutMs = 60'000;

// A grpc_arg of type GRPC_ARG_INTEGER.
struct GrpcArgument {
  int type = 1;
  const char* key = nullptr;
  int value = 0;
  void* rest_of_union = nullptr;
};
static_assert(sizeof(GrpcArgument) == 32);

// A grpc::ServerBuilderOption. A grpc::ChannelArguments begins with the vector of its arguments.
class GrpcOption {
 public:
  explicit GrpcOption(std::vector<GrpcArgument> arguments) : arguments_(std::move(arguments)) {}
  virtual ~GrpcOption() = default;
  virtual void update_arguments(std::vector<GrpcArgument>* all) {
    all->insert(all->end(), arguments_.begin(), arguments_.end());
  }
  virtual void update_plugins(void* /*plugins*/) {}

 private:
  std::vector<GrpcArgument> arguments_;
};

// The first members of a grpc::ServerBuilder.
struct GrpcBuilder {
  void* virtual_table;
  int max_receive_bytes;
  int max_send_bytes;
  std::vector<std::unique_ptr<GrpcOption>> options;
};

// Returns whether the notes of a loaded library have the pinned build ID.
bool has_flight_build_id(const dl_phdr_info& library) {
  const std::string expected = std::string(ELF_NOTE_GNU) + '\0' + to_string(from_hex(kFlightBuildId));
  for (const auto& segment : std::span(library.dlpi_phdr, library.dlpi_phnum)) {
    if (segment.p_type != PT_NOTE) continue;
    // NOLINTNEXTLINE(performance-no-int-to-ptr): the loader reports addresses as integers.
    const auto* notes = reinterpret_cast<const char*>(library.dlpi_addr + segment.p_vaddr);
    if (!kFlightBuildId.empty() && std::string_view(notes, segment.p_memsz).contains(expected)) return true;
  }
  return false;
}

}  // namespace

Status check_flight_build() {
  dl_phdr_info flight{.dlpi_name = "libarrow_flight"};
  const auto find = [](dl_phdr_info* library, size_t /*size*/, void* found) {
    if (!std::string_view(library->dlpi_name).contains("/libarrow_flight.so")) return 0;
    *static_cast<dl_phdr_info*>(found) = *library;
    return 1;
  };
  dl_iterate_phdr(find, &flight);
  if (has_flight_build_id(flight)) return {};
  return make_error(ErrorCode::kUnknownServerError,
                    "cannot limit Flight requests with {}: expected the library of pyarrow {} with build ID "
                    "{}; use the one from Strom's package or tools/fetch_arrow",
                    flight.dlpi_name, kArrowVersion, kFlightBuildId);
}

Status apply_grpc_limits(void* builder, const GrpcLimits& limits) {
  STROM_TRY(check_flight_build());
  auto& members = *static_cast<GrpcBuilder*>(builder);
  // Arrow has lifted the limit for received messages, and added one option.
  if (members.max_receive_bytes != -1 || members.max_send_bytes != INT_MIN || members.options.size() != 1) {
    return make_error(ErrorCode::kUnknownServerError,
                      "cannot limit Flight requests with this libarrow_flight; reinstall Strom's package");
  }
  members.max_receive_bytes = limits.message_bytes;
  members.options.push_back(std::make_unique<GrpcOption>(std::vector<GrpcArgument>{
      {.key = "grpc.keepalive_time_ms", .value = kGrpcPingIntervalMs},
      {.key = "grpc.keepalive_timeout_ms", .value = kGrpcPingTimeoutMs},
      {.key = "grpc.max_allowed_incoming_connections", .value = limits.connections},
      {.key = "grpc.max_concurrent_streams", .value = limits.calls_per_connection}}));
  return {};
}

}  // namespace strom::sql
