#include "client/basic_credentials.h"

#include <random>

#include <gtest/gtest.h>
#include <openssl/evp.h>

namespace strom::client {
namespace {

std::string basic_header(const std::string& text) {
  std::string encoded(text.size() / 3 * 4 + 5, '\0');
  const int size =
      EVP_EncodeBlock(reinterpret_cast<unsigned char*>(encoded.data()),
                      reinterpret_cast<const unsigned char*>(text.data()), static_cast<int>(text.size()));
  return "Basic " + encoded.substr(0, static_cast<size_t>(size));
}

// OpenSSL encodes random passwords, with colons and bytes that are not UTF-8.
TEST(BasicCredentials, DecodesWhatOpenSslEncodes) {
  std::mt19937 random(7);
  for (size_t size = 0; size < 300; ++size) {
    BasicCredentials given{"alice", std::string(size, ' ')};
    for (char& c : given.password) c = static_cast<char>(1 + random() % 255);
    const std::string header = basic_header(given.user + ":" + given.password);
    EXPECT_EQ(parse_basic_credentials(header), given) << size;
    EXPECT_EQ(parse_basic_credentials(header.substr(0, header.find('='))), given) << size;
  }
}

TEST(BasicCredentials, RejectsMalformedHeaders) {
  EXPECT_EQ(parse_basic_credentials("bASIC  YTpi"), (BasicCredentials{"a", "b"}));
  for (const std::string& header :
       {std::string(), std::string("Basic"), std::string("Bearer YTpi"), std::string("Basic YT!i"),
        std::string("Basic YTpiY"), std::string("Basic YTpi==="), basic_header("alice"),
        basic_header(":secret"), basic_header(std::string("a\0b:c", 5)),
        basic_header("a:" + std::string(kMaxAuthorizationBytes, 'x'))}) {
    EXPECT_EQ(parse_basic_credentials(header), std::nullopt) << header;
  }
}

}  // namespace
}  // namespace strom::client
