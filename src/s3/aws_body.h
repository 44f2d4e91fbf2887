// The body of a request as a stream of the AWS libraries. Only builds with STROM_WITH_S3 define it.
#pragma once

#include "s3/transport.h"

struct aws_input_stream;

namespace strom::s3 {

// The stream refers to the three parts of the request's body. The caller releases it.
aws_input_stream* new_body_stream(const Request& request);

}  // namespace strom::s3
