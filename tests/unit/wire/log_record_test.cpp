#include "network/wire/log/log_record.hpp"

#include <gtest/gtest.h>

#include <vector>

namespace paxledger::wire {
namespace {

using paxos::AcceptRecord;
using paxos::Ballot;
using paxos::DurableRecord;
using paxos::PromiseRecord;

std::string encoded(const DurableRecord& record) {
  std::string data;
  append_log_record(data, record);
  return data;
}

const std::vector<DurableRecord> kOneOfEach{
    PromiseRecord{{Epoch(3), Round(0x0102030405060708), NodeId(9)}},
    AcceptRecord{{Epoch(1), Round(7), NodeId(2)}, Slot(11), SharedBytes::copy_of("value")},
};

TEST(LogRecord, HasTheDocumentedBytes) {
  EXPECT_EQ(to_hex(encoded(kOneOfEach[0])),
            "01"
            "03000000"
            "0807060504030201"
            "09000000");
  EXPECT_EQ(to_hex(encoded(kOneOfEach[1])),
            "02"
            "01000000"
            "0700000000000000"
            "02000000"
            "0b00000000000000"
            "76616c7565");
}

TEST(LogRecord, ComesBackAsItWas) {
  for (const DurableRecord& record : kOneOfEach) {
    const std::string data = encoded(record);
    const auto decoded = decode_log_record(SharedBytes(data));
    ASSERT_TRUE(decoded.ok()) << decoded.error().message;
    EXPECT_EQ(encoded(*decoded), data);
    EXPECT_EQ(decoded->index(), record.index());
  }
}

TEST(LogRecord, RefusesWhatIsNotOne) {
  EXPECT_FALSE(decode_log_record(SharedBytes()).ok());
  EXPECT_FALSE(decode_log_record(SharedBytes::copy_of("\x05 rest")).ok());
  for (const DurableRecord& record : kOneOfEach) {
    const std::string data = encoded(record);
    const bool accepts = std::holds_alternative<AcceptRecord>(record);
    const std::size_t fixed = accepts ? 25 : data.size();
    for (std::size_t length = 1; length < fixed; ++length) {
      EXPECT_FALSE(decode_log_record(SharedBytes(data.substr(0, length))).ok()) << length;
    }
    if (!accepts) {
      EXPECT_FALSE(decode_log_record(SharedBytes(data + "x")).ok());
    }
  }
}

}  // namespace
}  // namespace paxledger::wire
