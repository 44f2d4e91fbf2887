// The HTTP status of an error code. Pure; any thread.
#pragma once

#include "base/error_code.h"

namespace strom::admin {

// A code means different things in different places: kStorage while a body is received is a full disk.
enum HttpRoutes : uint8_t { kApiRoutes = 1, kCatalogRoutes = 2, kUploadBody = 4, kUploadRows = 8 };

int http_status(ErrorCode code, HttpRoutes routes);

}  // namespace strom::admin
