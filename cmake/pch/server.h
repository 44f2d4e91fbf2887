// The headers that every unit of src/server includes.
#pragma once

#include <google/protobuf/extension_set.h>
#include <google/protobuf/generated_message_util.h>

#include "server/core/handlers.h"
