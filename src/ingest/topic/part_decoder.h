// PartDecoder: decodes the keys or the values of one topic in the format that the user named. Pure; any
// thread. The caller fetches the schemas.
#pragma once

#include <map>

#include "ingest/topic/decoders.h"

namespace strom::ingest::topic {

class PartDecoder {
 public:
  // `format` is a value of --format or --key-format. With `or_string`, bytes that do not start as that format
  // does are a string.
  PartDecoder(std::string format, Naming naming, bool or_string);

  // Returns the ID of a schema that must be added before these bytes are decoded.
  std::optional<int32_t> missing_schema(const std::optional<Buffer>& bytes) const;
  void add_schema(int32_t id, const registry::SchemaText& text);

  Result<Record> decode(const std::optional<Buffer>& bytes, const Columns& columns);

 private:
  Result<Record> decode_primitive(const Buffer& bytes) const;

  std::string format_;
  Naming naming_;
  bool or_string_;
  model::DataType primitive_;
  std::unique_ptr<Decoder> json_;
  std::map<int32_t, Result<std::unique_ptr<Decoder>>> registered_;
};

}  // namespace strom::ingest::topic
