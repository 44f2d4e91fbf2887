#include "http/chunked_download.h"

#include <fmt/format.h>

#include "rpc/yield.h"

namespace strom::http {

async::Task<Status> ChunkedDownload::write(std::string bytes) {
  if (!status_.ok()) co_return status_;
  std::vector<Slice> parts{Slice::own(std::move(bytes))};
  status_ = co_await connection_.write(std::move(parts), scope_.deadline_after(io_timeout_));
  co_return status_;
}

async::Task<Status> ChunkedDownload::begin(Response first) {
  STROM_CHECK(!begun_, "a download begins once");
  if (!takes_chunks_) {
    co_return Error{
        ErrorCode::kUnsupportedVersion,
        "a result of this size is streamed, which needs HTTP/1.1; in nginx, set proxy_http_version 1.1"};
  }
  begun_ = true;
  STROM_CO_TRY(co_await write(response_head(first, keep_alive_, Framing::kChunked)));
  co_return co_await send(std::move(first.body));
}

async::Task<Status> ChunkedDownload::send(std::string bytes) {
  for (size_t at = 0; at < bytes.size(); at += kPieceBytes) {
    const std::string_view piece = std::string_view(bytes).substr(at, kPieceBytes);
    STROM_CO_TRY(co_await write(fmt::format("{:x}\r\n{}\r\n", piece.size(), piece)));
    co_await rpc::Yield{scope_.loop()};  // A fast reader must not starve the other connections.
  }
  co_return status_;
}

async::Task<Status> ChunkedDownload::end(Response last) {
  STROM_CO_TRY(co_await send(std::move(last.body)));
  if (last.status != 200) co_return Error{ErrorCode::kNetwork, "the response is incomplete"};
  std::string tail = "0\r\n";
  for (const auto& [name, value] : last.headers) tail += fmt::format("{}: {}\r\n", name, value);
  co_return co_await write(tail + "\r\n");
}

}  // namespace strom::http
