// The headers that most users of the client include.
#pragma once

#include "async/run_blocking.h"
#include "async/system_runtime.h"
#include "client/admin.h"
