// Requests to Alibaba Cloud's security token service, which has a signature of its own. Pure.
#pragma once

#include "async/runtime.h"
#include "objectstore/transport.h"

namespace strom::objectstore {

// `form` has the action and its parameters, percent-encoded. Each attempt gets a new time and nonce from
// `runtime`, which outlives the request.
Request alibaba_sts_request(async::Runtime& runtime, const Endpoint& endpoint, std::string form,
                            Credentials keys);

// The fields of `form` in order, followed by their signature.
std::string sign_alibaba_form(std::string_view form, std::string_view secret_key);

}  // namespace strom::objectstore
