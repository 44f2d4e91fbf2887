#include "tests/fuzz/etcd_responses.h"

#include "metastore/etcd/layout.h"
#include "metastore/etcd/response_parser.h"

namespace strom::fuzz {

namespace etcd = metastore::etcd;

// The first byte is the size of the parts in which an HTTP response arrives, or 0 for a bare body.
void etcd_responses(ByteView input) {
  Choices choices(input);
  const size_t part = choices.byte();
  etcd::ResponseParser parser;
  while (part > 0 && !choices.empty()) {
    if (!parser.feed(as_text(choices.take(part))).ok()) return;
  }
  auto response = etcd::decode_response(part == 0 ? as_text(choices.rest()) : parser.body());
  if (!response.ok()) return;
  const etcd::Layout layout = etcd::Layout::of_root("s").value();
  response->ranges.push_back(response->keys);
  for (const etcd::KeyValues& range : response->ranges) {
    for (const etcd::KeyValue& stored : range) {
      (void)layout.path_of(stored.key);
      const auto node = etcd::Layout::node_of(stored);
      if (node.ok())
        check_same(node->data, etcd::Layout::node_of({.value = etcd::Layout::value_of(*node)})->data,
                   "a node");
    }
  }
}

std::vector<Buffer> etcd_response_seeds() {
  std::vector<Buffer> seeds;
  for (
      const std::string_view body :
      {R"({"header":{"revision":"5"},"responses":[{"response_range":{"kvs":[{"key":"L3M6MDEvYQ==","value":"MTp4"}]}}]})",
       R"({"result":{"created":true,"TTL":"2","events":[{"kv":{"key":"L3M6MDEvYQ==","mod_revision":"4"}}]}})",
       R"({"members":[{"ID":"7","name":"a","clientURLs":["http://a:1"]}],"errors":["alarm:NOSPACE"],"dbSize":"1"})",
       R"({"error":{"grpc_code":14,"message":"no leader"}})"}) {
    seeds.push_back(seed({0}, body));
    seeds.push_back(
        seed({200}, fmt::format("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{}", body.size(), body)));
    seeds.push_back(
        seed({7}, fmt::format("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n{:x}\r\n{}\r\n0\r\n\r\n",
                              body.size(), body)));
  }
  return seeds;
}

}  // namespace strom::fuzz
