#include "pgwire/worker_request.h"

#include <type_traits>

#include "base/bytes.h"
#include "pgwire/numbers.h"

namespace strom::pgwire {

namespace {

// `Request` is const for a writer.
template <class Request, class Codec>
void visit_request(Request& request, Codec& codec) {
  codec(request.execute);
  codec(request.sql);
  codec(request.user);
  codec(request.database);
  codec(request.search_path);
  codec(request.settings);
  codec(request.process_id);
  codec(request.parameter_types);
  codec(request.values);
  codec(request.value_formats);
  codec(request.result_formats);
  codec(request.described_types);
  codec(request.transaction_ms);
  codec(request.cut);
  codec(request.cut_ms);
  codec(request.public_schema);
}

struct RequestWriter {
  std::string out;

  template <class T>
    requires std::is_integral_v<T>
  void operator()(T number) {
    append_be(out, static_cast<std::conditional_t<std::is_same_v<T, int64_t>, uint64_t, uint32_t>>(number));
  }
  void operator()(const CutFacts& facts) {
    (*this)(facts.size());
    for (const auto& [key, value] : facts) {
      (*this)(key);
      (*this)(value);
    }
  }
  void operator()(const std::string& text) {
    (*this)(text.size());
    out += text;
  }
  void operator()(const std::pair<std::string, std::string>& pair) {
    (*this)(pair.first);
    (*this)(pair.second);
  }
  template <class T>
  void operator()(const std::optional<T>& item) {
    (*this)(item ? 1 : 0);
    if (item) (*this)(*item);
  }
  template <class T>
  void operator()(const std::vector<T>& list) {
    (*this)(list.size());
    for (const T& item : list) (*this)(item);
  }
};

struct RequestReader {
  std::string_view rest;
  bool failed = false;

  std::string_view take(size_t size) {
    failed = failed || size > rest.size();
    const std::string_view taken = rest.substr(0, failed ? 0 : size);
    rest.remove_prefix(taken.size());
    return taken;
  }
  uint32_t number() {
    const std::string_view bytes = take(4);
    return failed ? 0 : load_be<uint32_t>(as_bytes(bytes).data());
  }

  template <class T>
    requires std::is_integral_v<T>
  void operator()(T& value) {
    value = static_cast<T>(number());
  }
  void operator()(int64_t& value) {
    const uint64_t high = number();
    value = static_cast<int64_t>(high << 32 | number());
  }
  void operator()(CutFacts& facts) {
    for (uint32_t count = number(); count > 0 && !failed; --count)
      (*this)(facts[std::string(take(number()))]);
  }
  void operator()(std::string& text) { text = take(number()); }
  void operator()(std::pair<std::string, std::string>& pair) {
    (*this)(pair.first);
    (*this)(pair.second);
  }
  template <class T>
  void operator()(std::optional<T>& item) {
    if (number() != 0) (*this)(item.emplace());
  }
  template <class T>
  void operator()(std::vector<T>& list) {
    for (uint32_t count = number(); count > 0 && !failed; --count) (*this)(list.emplace_back());
  }
};

}  // namespace

std::string encode_cut_facts(const CutFacts& facts) {
  RequestWriter writer;
  writer(facts);
  return std::move(writer.out);
}

Result<CutFacts> decode_cut_facts(std::string_view bytes) {
  CutFacts facts;
  RequestReader reader{bytes};
  reader(facts);
  if (reader.failed || !reader.rest.empty())
    return make_error(ErrorCode::kCorruptMessage, "invalid cut from a query worker: a length is wrong");
  return facts;
}

std::string WorkerRequest::encode() const {
  RequestWriter writer;
  visit_request(*this, writer);
  return std::move(writer.out);
}

Result<WorkerRequest> WorkerRequest::decode(std::string_view bytes) {
  WorkerRequest request;
  RequestReader reader{bytes};
  visit_request(request, reader);
  if (reader.failed || !reader.rest.empty())
    return make_error(ErrorCode::kCorruptMessage,
                      "invalid request from the PostgreSQL port: a length is wrong");
  return request;
}

}  // namespace strom::pgwire
