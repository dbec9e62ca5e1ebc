#include "network/net/metrics/metrics_text.hpp"

#include <gtest/gtest.h>

namespace paxledger::net {
namespace {

TEST(MetricsText, WritesEachKindOfNumberWithoutALoss) {
  MetricsText text("p_");
  text.counter("big_total", "Help.", std::uint64_t{18'446'744'073'709'551'615U});
  text.begin_gauge("level", "More help.");
  text.sample({{"of", "flag"}}, true);
  text.sample({{"of", "byte"}}, std::uint8_t{65});
  text.sample({{"of", "real"}, {"unit", "s"}}, 0.1);
  EXPECT_EQ(text.take(), R"(# HELP p_big_total Help.
# TYPE p_big_total counter
p_big_total 18446744073709551615
# HELP p_level More help.
# TYPE p_level gauge
p_level{of="flag"} 1
p_level{of="byte"} 65
p_level{of="real",unit="s"} 0.1
)");
}

TEST(MetricsText, ALabelCannotEndItsValueOrItsLine) {
  MetricsText text;
  text.begin_gauge("a", "Help.");
  text.sample({{"name", "x\\\"} 1\nforged{y=\"{}"}}, 2);
  EXPECT_EQ(text.take(), R"(# HELP a Help.
# TYPE a gauge
a{name="x\\\"} 1\nforged{y=\"{}"} 2
)");
}

TEST(MetricsText, AHistogramIsCumulative) {
  MetricsText text;
  text.begin_histogram("t", "Help.");
  text.histogram({{"node", "1"}}, {.buckets = {{0.005, 2}, {10, 3}}, .count = 6, .seconds = 31.5});
  EXPECT_EQ(text.take(), R"(# HELP t Help.
# TYPE t histogram
t_bucket{node="1",le="0.005"} 2
t_bucket{node="1",le="10"} 5
t_bucket{node="1",le="+Inf"} 6
t_sum{node="1"} 31.5
t_count{node="1"} 6
)");
}

}  // namespace
}  // namespace paxledger::net
