// The body of a request as a stream of the AWS libraries. Only builds with STROM_WITH_S3 define it.
#pragma once

#include "objectstore/transport.h"

struct aws_input_stream;

namespace strom::objectstore {

// The stream refers to the three parts of the request's body. The caller releases it.
aws_input_stream* new_body_stream(const Request& request);

}  // namespace strom::objectstore
