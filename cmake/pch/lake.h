// Arrow, for the modules of strom-lake.
#pragma once

#include <arrow/api.h>
#include <arrow/io/interfaces.h>
