// Limits that gRPC applies before a request reaches the server's code, and thus before the login.
#pragma once

#include <cstdint>

#include "base/result.h"

namespace strom::sql {

struct GrpcLimits {
  int32_t message_bytes = 0;  // A larger message is refused as soon as its length arrives.
  int32_t connections = 0;
  int32_t calls_per_connection = 0;
};

// Fails unless the loaded libarrow_flight is the pinned build, whose private layout the limits rely on.
Status check_flight_build();

// `builder` is the grpc::ServerBuilder that FlightServerOptions::builder_hook gets. Fails, and changes
// nothing, if the builder is not in the state in which Arrow is known to leave it.
Status apply_grpc_limits(void* builder, const GrpcLimits& limits);

}  // namespace strom::sql
