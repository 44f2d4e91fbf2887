#include "objectstore/signer.h"

namespace strom::objectstore {

async::Task<Result<Headers>> Signer::sign(async::EventLoop& loop, Request request, std::string region) {
  const async::Deadline deadline = async::Deadline::after(loop, config_.request_timeout);
  Credentials credentials = STROM_CO_TRY(co_await identity_.server_credentials(loop, deadline));
  request.credentials = std::move(credentials);
  // Every service but S3 signs the encoded path encoded again, so the %3A of an ARN becomes %253A.
  const std::string path = request.target.substr(0, request.target.find('?'));
  request.target.replace(0, path.size(), encode_path(path));
  co_return signed_headers(request, region);
}

}  // namespace strom::objectstore
