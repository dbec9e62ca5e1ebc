#include "core/ledger/sha256_lanes.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>

#include "core/ledger/sha256.hpp"

#ifdef __x86_64__
#include <cpuid.h>
#include <immintrin.h>
#endif

namespace paxledger::ledger {

#ifdef __x86_64__
namespace {

constexpr std::size_t kShaBlockBytes = 64;
using Words = std::uint32_t __attribute__((vector_size(4 * kLanes)));  // one of each lane

// FIPS 180-4 §5.3.3 and §4.2.2.
constexpr std::array<std::uint32_t, 8> kInitialHash{0x6a09e667, 0xbb67ae85, 0x3c6ef372, 0xa54ff53a,
                                                    0x510e527f, 0x9b05688c, 0x1f83d9ab, 0x5be0cd19};
constexpr std::array<std::uint32_t, 64> kRoundConstants{
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2};

// NOLINTBEGIN(*-avoid-c-arrays): a template argument would lose the alignment of the vectors
struct Lanes {
  Words hash[8];
  Words block[16];
};

template <int kBits>
[[gnu::target("avx512vl")]] inline Words rotated(Words words) {
  return words >> kBits | words << (32 - kBits);
}

// FIPS 180-4 §6.2.2. The schedule overwrites the block.
[[gnu::target("avx512vl")]] void compress(Lanes& lanes) {
  Words* const w = lanes.block;
  // Not with memcpy: that takes vectors of 512 bits, which slow the whole processor for a while.
  const Words* const h = lanes.hash;
  Words v[8] = {h[0], h[1], h[2], h[3], h[4], h[5], h[6], h[7]};
#pragma GCC unroll 64
  for (std::size_t t = 0; t < 64; ++t) {
    if (t >= 16) {
      const Words early = w[(t - 15) % 16];
      const Words late = w[(t - 2) % 16];
      w[t % 16] += (rotated<7>(early) ^ rotated<18>(early) ^ early >> 3) + w[(t - 7) % 16] +
                   (rotated<17>(late) ^ rotated<19>(late) ^ late >> 10);
    }
    // The variables a to h stay in their places, and the names move.
    const auto at = [t](std::size_t letter) { return (letter - t) % 8; };
    const Words a = v[at(0)], b = v[at(1)], c = v[at(2)], e = v[at(4)], f = v[at(5)], g = v[at(6)];
    const Words t1 = v[at(7)] + (rotated<6>(e) ^ rotated<11>(e) ^ rotated<25>(e)) +
                     (g ^ (e & (f ^ g))) + kRoundConstants[t] + w[t % 16];
    v[at(3)] += t1;
    v[at(7)] = t1 + (rotated<2>(a) ^ rotated<13>(a) ^ rotated<22>(a)) + ((a & b) | (c & (a | b)));
  }
#pragma GCC unroll 8
  for (std::size_t i = 0; i < 8; ++i) lanes.hash[i] += v[i];
}

using Blocks = std::array<const char*, kLanes>;  // one for each lane

// Turns eight blocks into sixteen vectors, each with the same big-endian word of all blocks.
[[gnu::target("avx512vl")]] void load_blocks(Lanes& lanes, const Blocks& blocks) {
  const __m256i swap_bytes = _mm256_broadcastsi128_si256(
      _mm_setr_epi8(3, 2, 1, 0, 7, 6, 5, 4, 11, 10, 9, 8, 15, 14, 13, 12));
#pragma GCC unroll 4
  for (std::size_t word = 0; word < 16; word += 4) {
    // Each half of the four rows is a matrix of four words of four lanes, which is then transposed.
    __m256i rows[4];
#pragma GCC unroll 4
    for (std::size_t row = 0; row < 4; ++row) {
      const auto* const low = reinterpret_cast<const __m128i_u*>(blocks[row] + 4 * word);
      const auto* const high = reinterpret_cast<const __m128i_u*>(blocks[row + 4] + 4 * word);
      rows[row] = _mm256_shuffle_epi8(_mm256_loadu2_m128i(high, low), swap_bytes);
    }
    const __m256i upper_left = _mm256_unpacklo_epi32(rows[0], rows[1]);
    const __m256i upper_right = _mm256_unpackhi_epi32(rows[0], rows[1]);
    const __m256i lower_left = _mm256_unpacklo_epi32(rows[2], rows[3]);
    const __m256i lower_right = _mm256_unpackhi_epi32(rows[2], rows[3]);
    Words* const columns = lanes.block + word;
    columns[0] = reinterpret_cast<Words>(_mm256_unpacklo_epi64(upper_left, lower_left));
    columns[1] = reinterpret_cast<Words>(_mm256_unpackhi_epi64(upper_left, lower_left));
    columns[2] = reinterpret_cast<Words>(_mm256_unpacklo_epi64(upper_right, lower_right));
    columns[3] = reinterpret_cast<Words>(_mm256_unpackhi_epi64(upper_right, lower_right));
  }
}
// NOLINTEND(*-avoid-c-arrays)

// The input that one lane works on.
class Lane {
 public:
  [[nodiscard]] bool is_busy() const { return digest_ != nullptr; }

  void begin(Lanes& lanes, std::size_t lane, std::string_view domain, std::string_view input,
             Digest& digest) {
    domain_ = domain;
    input_ = input;
    digest_ = &digest;
    at_ = 0;
    for (std::size_t i = 0; i < 8; ++i) lanes.hash[i][lane] = kInitialHash[i];
  }

  // Returns how many of the next blocks consist of input alone.
  [[nodiscard]] std::size_t plain_blocks() const {
    const std::size_t length = domain_.size() + input_.size();
    return at_ < domain_.size() || at_ > length ? 0 : (length - at_) / kShaBlockBytes;
  }

  // Returns the next block of: domain, input, 0x80, zeros, and the length in bits (§5.1.1).
  const char* next_block() {
    const std::size_t skip = domain_.size();
    const std::size_t length = skip + input_.size();
    if (plain_blocks() > 0) return input_.data() + at_ - skip;
    padded_.fill('\0');
    if (at_ < skip) padded_[0] = domain_[0];
    if (at_ == 0) input_.copy(&padded_[skip], kShaBlockBytes - skip);
    if (at_ > 0 && at_ < length) input_.copy(padded_.data(), kShaBlockBytes, at_ - skip);
    if (at_ <= length && length < at_ + kShaBlockBytes) padded_[length - at_] = '\x80';
    const std::uint64_t bits = __builtin_bswap64(8 * length);
    if (is_in_last_block()) std::memcpy(&padded_[kShaBlockBytes - sizeof bits], &bits, sizeof bits);
    return padded_.data();
  }

  // Call after `blocks` blocks were compressed.
  void advance(const Lanes& lanes, std::size_t lane, std::size_t blocks) {
    if (!is_in_last_block()) {
      at_ += blocks * kShaBlockBytes;
      return;
    }
    for (std::size_t i = 0; i < 8; ++i) {
      const std::uint32_t word = __builtin_bswap32(lanes.hash[i][lane]);
      std::memcpy(&digest_->bytes[4 * i], &word, sizeof word);
    }
    digest_ = nullptr;
  }

 private:
  [[nodiscard]] bool is_in_last_block() const {
    return domain_.size() + input_.size() + 1 + sizeof(std::uint64_t) <= at_ + kShaBlockBytes;
  }

  std::string_view domain_;  // at most one byte
  std::string_view input_;
  Digest* digest_ = nullptr;
  std::size_t at_ = 0;
  std::array<char, kShaBlockBytes> padded_{};
};

// Compresses `count` blocks of each lane, which follow each other in memory.
void compress_run(Lanes& lanes, Blocks blocks, std::size_t count) {
  constexpr std::size_t kBlocksAhead = 4;
  for (; count > 0; --count) {
    load_blocks(lanes, blocks);
    for (const char*& block : blocks) {
      if (count > kBlocksAhead) __builtin_prefetch(block + kBlocksAhead * kShaBlockBytes);
      block += kShaBlockBytes;
    }
    compress(lanes);
  }
}

// Leaves out the inputs of more than `bytes_max`.
void hash_in_lanes(std::string_view domain, std::span<const std::string_view> inputs,
                   std::span<Digest> digests, std::size_t bytes_max) {
  Lanes lanes{};
  std::array<Lane, kLanes> all;
  for (std::size_t next = 0;;) {
    for (std::size_t i = 0; i < kLanes; ++i) {
      for (; !all[i].is_busy() && next < inputs.size(); ++next) {
        if (inputs[next].size() <= bytes_max)
          all[i].begin(lanes, i, domain, inputs[next], digests[next]);
      }
    }
    const auto* const busy = std::ranges::find_if(all, &Lane::is_busy);
    if (busy == all.end()) return;

    Blocks blocks{};
    std::size_t count = SIZE_MAX;
    for (std::size_t i = 0; i < kLanes; ++i) {
      if (!all[i].is_busy()) continue;
      blocks[i] = all[i].next_block();
      count = std::clamp<std::size_t>(all[i].plain_blocks(), 1, count);
    }
    // An idle lane repeats the work of another.
    const char* const repeated = blocks[static_cast<std::size_t>(busy - all.data())];
    std::ranges::replace(blocks, nullptr, repeated);
    compress_run(lanes, blocks, count);
    for (std::size_t i = 0; i < kLanes; ++i) {
      if (all[i].is_busy()) all[i].advance(lanes, i, count);
    }
  }
}

bool lacks_sha_instructions() {
  unsigned a = 0, b = 0, c = 0, d = 0;
  return __get_cpuid_count(7, 0, &a, &b, &c, &d) != 0 && (b & bit_SHA) == 0;
}

}  // namespace
#endif

bool supports_lanes() {
#ifdef __x86_64__
  return __builtin_cpu_supports("avx512vl");
#else
  return false;
#endif
}

bool are_lanes_faster() {
#ifdef __x86_64__
  static const bool are_faster = supports_lanes() && lacks_sha_instructions();
  return are_faster;
#else
  return false;
#endif
}

void hash_each(std::optional<char> domain, std::span<const std::string_view> inputs,
               std::span<Digest> digests, [[maybe_unused]] UseLanes use_lanes) {
  const std::string_view prefix = domain ? std::string_view(&*domain, 1) : "";
  std::size_t alone_from = 0;  // inputs of this size are hashed one by one
#ifdef __x86_64__
  if ((are_lanes_faster() || use_lanes == UseLanes::always) && inputs.size() >= 3) {
    // A larger one would leave the other lanes idle for most of its time.
    std::size_t bytes = 0;
    for (const std::string_view input : inputs) bytes += input.size();
    hash_in_lanes(prefix, inputs, digests, bytes / 2);
    alone_from = bytes / 2 + 1;
  }
#endif
  for (std::size_t i = 0; i < inputs.size(); ++i) {
    if (inputs[i].size() >= alone_from) digests[i] = sha256({prefix, inputs[i]});
  }
}

}  // namespace paxledger::ledger
