// A login as properties named `login.*`, the form in which a `strom-lake` child process gets it on its
// standard input. Pure.
#pragma once

#include "model/properties.h"
#include "rpc/client_security.h"

namespace strom::rpc {

// Replaces any login that `properties` has. The loaded TLS context is not passed on.
void put_login(const ClientSecurity& security, model::Properties& properties);

// Removes the login from `properties`. Without one, the result is anonymous and has no TLS.
ClientSecurity take_login(model::Properties& properties);

}  // namespace strom::rpc
