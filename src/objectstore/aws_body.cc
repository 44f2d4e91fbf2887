#include "objectstore/aws_body.h"

#ifdef STROM_WITH_S3

#include <algorithm>
#include <array>

#include <aws/io/stream.h>

namespace strom::objectstore {
namespace {

struct BodyStream {
  static BodyStream& of(aws_input_stream* stream) { return *static_cast<BodyStream*>(stream->impl); }

  static int seek(aws_input_stream* stream, int64_t offset, aws_stream_seek_basis basis) {
    BodyStream& self = of(stream);
    if (basis == AWS_SSB_END) offset += static_cast<int64_t>(self.size);
    if (offset < 0 || static_cast<size_t>(offset) > self.size)
      return aws_raise_error(AWS_IO_STREAM_INVALID_SEEK_POSITION);
    self.position = static_cast<size_t>(offset);
    return AWS_OP_SUCCESS;
  }

  static int read(aws_input_stream* stream, aws_byte_buf* into) {
    BodyStream& self = of(stream);
    size_t end = 0;
    for (const ByteView part : self.parts) {
      end += part.size();
      if (self.position >= end) continue;
      const ByteView rest = part.last(end - self.position);
      const size_t count = std::min(rest.size(), into->capacity - into->len);
      aws_byte_buf_write(into, rest.data(), count);
      self.position += count;
      if (count < rest.size()) break;
    }
    return AWS_OP_SUCCESS;
  }

  static int get_status(aws_input_stream* stream, aws_stream_status* status) {
    *status = {.is_end_of_stream = of(stream).position == of(stream).size, .is_valid = true};
    return AWS_OP_SUCCESS;
  }

  static int get_length(aws_input_stream* stream, int64_t* length) {
    *length = static_cast<int64_t>(of(stream).size);
    return AWS_OP_SUCCESS;
  }

  aws_input_stream base{};
  std::array<ByteView, 3> parts;
  size_t size = 0;
  size_t position = 0;
};

}  // namespace

aws_input_stream* new_body_stream(const Request& request) {
  static const aws_input_stream_vtable kFunctions{.seek = BodyStream::seek,
                                                  .read = BodyStream::read,
                                                  .get_status = BodyStream::get_status,
                                                  .get_length = BodyStream::get_length};
  auto* stream = new BodyStream{
      .parts = {as_bytes(request.body_prefix), request.body.view(), as_bytes(request.body_suffix)},
      .size = request.body_size()};
  stream->base.impl = stream;
  stream->base.vtable = &kFunctions;
  aws_ref_count_init(&stream->base.ref_count, stream,
                     [](void* self) { delete static_cast<BodyStream*>(self); });
  return &stream->base;
}

}  // namespace strom::objectstore

#endif
