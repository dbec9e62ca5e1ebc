#include <gtest/gtest.h>

#include <string>

#include "network/net/sockets/curve.hpp"
#include "operations/admin/token.hpp"

namespace paxledger::admin {
namespace {

TEST(Token, HasOnlyCharactersThatNoShellChanges) {
  const Token made{"-a.b_C", 12, net::draw_key_pair().public_key, net::draw_key_pair().secret_key};
  const std::string text = made.text();
  EXPECT_EQ(text.find_first_not_of("abcdefghijklmnopqrstuvwxyzC0123456789-_."), std::string::npos);
  EXPECT_FALSE(text.starts_with('-'));
  for (const std::string& typed : {text, "'" + text + "'", " " + text + "\r\n"}) {
    const auto token = Token::parse(typed);
    ASSERT_TRUE(token.ok()) << typed;
    EXPECT_EQ(token->text(), text);
    EXPECT_EQ(token->secret_key, made.secret_key);
  }
  for (std::size_t size = 0; size < text.size(); ++size) {
    EXPECT_FALSE(Token::parse(text.substr(0, size)).ok()) << size;
  }
}

}  // namespace
}  // namespace paxledger::admin
