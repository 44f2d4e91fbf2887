#include "auth/loopback.h"

#include <gtest/gtest.h>

namespace strom::auth {
namespace {

TEST(Loopback, ANameThatStartsLikeAnAddressIsNoLoopback) {
  for (const char* host : {"localhost", "127.0.0.1", "127.8.9.10", "::1", "::ffff:127.0.0.1"})
    EXPECT_TRUE(is_loopback_host(host)) << host;
  for (const char* host :
       {"127.example.com", "127.0.0.1.example.com", "localhost.example.com", "0.0.0.0", ""})
    EXPECT_FALSE(is_loopback_host(host)) << host;
}

}  // namespace
}  // namespace strom::auth
