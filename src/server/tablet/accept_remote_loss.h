// STROM_ACCEPT_REMOTE_LOSS: the operator gives up the offsets that a bucket's remote log has lost.
#pragma once

#include "rpc/dispatcher.h"

namespace strom::server {

class Services;
class TabletRole;

void serve_accept_remote_loss(rpc::Dispatcher& dispatcher, Services& services, TabletRole& role);

}  // namespace strom::server
