// The tokens of a .proto file. Internal to this module. Pure; any thread.
#pragma once

#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include "base/display_text.h"
#include "registry/protobuf_file.h"

namespace strom::registry {

struct SyntaxErrors final : pb::io::ErrorCollector {
  void AddError(int line, int column, const std::string& message) override {
    if (first.empty())
      first = fmt::format("line {}, column {}: {}", line + 1, column + 1, excerpt(message, 200));
  }
  std::string first;
};

struct ProtoTokens {
  explicit ProtoTokens(std::string_view text)
      : input(text.data(), static_cast<int>(text.size())), tokenizer(&input, &errors) {}

  SyntaxErrors errors;
  pb::io::ArrayInputStream input;
  pb::io::Tokenizer tokenizer;
};

}  // namespace strom::registry
