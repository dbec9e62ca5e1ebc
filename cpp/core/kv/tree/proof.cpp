#include "core/kv/tree/proof.hpp"

#include <array>
#include <compare>

namespace paxledger::kv {
namespace {

enum class Tag : std::uint8_t { entry, neighbour, inner, hidden };

// A key of the tree. It tells which keys the children of each node above it could have.
class Sample {
 public:
  Sample(std::string_view key, const KeyRange& range)
      : key_(key),
        range_(&range),
        differs_from_(first_difference(key, range.from)),
        differs_to_(first_difference(key, range.to)) {}

  [[nodiscard]] std::string_view key() const { return key_; }

  // Whether a child of the node at `position` could have keys of the range. Also if the sample is
  // too short to be below such a node. Takes the same time for keys of any length.
  [[nodiscard]] bool may_overlap(unsigned position, std::size_t side) const {
    const unsigned byte = position / kBitsPerKeyByte;
    const unsigned bit = position % kBitsPerKeyByte;
    if (key_.size() < byte + (bit == 0 ? 0 : 1)) return true;
    if (std::is_gt(compare(range_->from, differs_from_, position, side))) return false;
    const std::string_view to = range_->to;
    if (to.empty()) return true;
    const auto order = compare(to, differs_to_, position, side);
    if (std::is_neq(order)) return std::is_gt(order);
    // The child could have `to`, which is not in the range. Could it have a lower key?
    if (bit == 0 && side == 0) return false;
    return to.size() > byte + 1 || static_cast<std::uint8_t>(to[byte]) % (256U >> bit) != 0;
  }

 private:
  // Whether `bound` is below, among or above the keys that the child could have.
  static std::strong_ordering compare(std::string_view bound, std::size_t differs_at,
                                      unsigned position, std::size_t side) {
    if (differs_at >= position) return bit_of(bound, position) <=> side;
    const bool is_above = bit_of(bound, static_cast<unsigned>(differs_at)) == 1;
    return is_above ? std::strong_ordering::greater : std::strong_ordering::less;
  }

  std::string_view key_;
  const KeyRange* range_;
  std::size_t differs_from_;  // the first position at which the key differs from each bound
  std::size_t differs_to_;
};

// The key at which a search for `wanted` ends. That for the empty key ends at the first one.
std::string_view search(const TreeNode* node, std::string_view wanted) {
  while (!node->is_leaf()) node = node->child(bit_of(wanted, node->position())).get();
  return node->entry().key;
}

void append_leaf(std::string& out, const Entry& entry, const KeyRange& range) {
  if (range.contains(entry.key)) {
    out += static_cast<char>(Tag::entry);
    append_entry(out, entry);
  } else {
    out += static_cast<char>(Tag::neighbour);
    append_entry_head(out, entry);
    out += value_digest(entry).view();
  }
}

// A subtree whose digest is still missing from a proof.
struct Hidden {
  std::size_t offset;
  const TreeNode* node;
};

// Each node, and the digest at the end of a leaf, is a cache miss. This loads many at a time.
void fill_in(std::string& proof, const std::vector<Hidden>& hidden) {
  constexpr std::size_t kAhead = 8;
  for (std::size_t i = 0; i < hidden.size(); ++i) {
    if (i + 2 * kAhead < hidden.size()) hidden[i + 2 * kAhead].node->prefetch();
    if (i + kAhead < hidden.size()) hidden[i + kAhead].node->prefetch_digest();
    hidden[i].node->digest().view().copy(&proof[hidden[i].offset], sizeof(Digest));
  }
}

// A part of a proof that was read completely.
struct Subtree {
  Digest digest;
  std::optional<Sample> sample;  // one of its keys, unless it is hidden
};

// Reads anything but an inner node, and adds an entry of the range to `entries`.
std::optional<Subtree> read_subtree(Tag tag, ByteReader& in, const KeyRange& range,
                                    std::vector<Entry>& entries) {
  if (tag == Tag::hidden) return Subtree{in.digest(), std::nullopt};
  Entry entry = read_entry_head(in);
  if (tag != (range.contains(entry.key) ? Tag::entry : Tag::neighbour)) return std::nullopt;
  if (tag == Tag::neighbour)
    return Subtree{leaf_digest(entry, in.digest()), Sample(entry.key, range)};
  read_entry_tail(in, entry);
  entries.push_back(entry);
  return Subtree{leaf_digest(entry, value_digest(entry)), Sample(entry.key, range)};
}

// Nothing if a hidden child could have keys of the range.
std::optional<Subtree> join(std::uint16_t position, const Subtree& left, const Subtree& right) {
  const auto sample = left.sample ? left.sample : right.sample;
  if (!sample) return std::nullopt;
  const bool hides_one = !left.sample || !right.sample;
  if (hides_one && sample->may_overlap(position, left.sample ? 1 : 0)) return std::nullopt;
  return Subtree{inner_digest(position, left.digest, right.digest), sample};
}

Error refused(const char* reason) {
  return {ErrorCode::unverified, std::string("the proof ") + reason};
}

}  // namespace

std::string encode_proof(const Proof& proof) {
  std::string bytes;
  for (const std::string* field :
       {&proof.note, &proof.range.from, &proof.range.to, &proof.tree, &proof.consistency}) {
    append_sized(bytes, *field);
  }
  return bytes;
}

Result<Proof> decode_proof(std::string_view bytes) {
  ByteReader in(bytes);
  const auto field = [&in] { return std::string(in.sized()); };
  Proof proof{field(), {field(), field()}, field(), field()};
  if (in.failed() || !in.empty()) return refused("is malformed");
  return proof;
}

KeyRange first_page(const Tree& tree, KeyRange range, std::size_t bytes_max) {
  if (range == KeyRange::of_key(range.from)) return range;
  std::size_t bytes = 0;
  for (auto cursor = tree.seek(range.from); const auto entry = cursor.next();) {
    if (!range.ends_after(entry->key)) break;
    if (bytes > 0 && bytes + entry->encoded_size() > bytes_max) {
      range.to = entry->key;
      break;
    }
    bytes += entry->encoded_size();
  }
  return range;
}

std::string prove_range(const Tree& tree, const KeyRange& range) {
  struct Part {
    const TreeNode* node;
    std::optional<Sample> sample;  // nothing to hide it
  };
  std::string out;
  std::vector<Part> todo;
  std::vector<Hidden> hidden;
  if (tree.root() != nullptr)
    todo.push_back({tree.root(), Sample(tree.closest_key(range.from), range)});
  while (!todo.empty()) {
    const auto [node, sample] = todo.back();
    todo.pop_back();
    if (!sample) {
      out += static_cast<char>(Tag::hidden);
      hidden.push_back({out.size(), node});
      out.append(sizeof(Digest), '\0');
    } else if (node->is_leaf()) {
      append_leaf(out, node->entry(), range);
    } else {
      out += static_cast<char>(Tag::inner);
      const std::uint16_t position = node->position();
      append_le(out, position);
      const std::array overlaps{sample->may_overlap(position, 0), sample->may_overlap(position, 1)};
      for (const std::size_t side : {1U, 0U}) {
        Part& child = todo.emplace_back(Part{node->child(side).get(), std::nullopt});
        // Show at least one side: the verifier needs a key below this node.
        if (!overlaps[side] && (side == 1 || overlaps[1])) continue;
        // Choose a sample that stays on the path which is shown, so that few are needed.
        const std::string_view towards = overlaps[side] ? range.to : std::string_view();
        const bool has_sample = bit_of(sample->key(), position) == side;
        child.sample = has_sample ? *sample : Sample(search(child.node, towards), range);
      }
    }
  }
  fill_in(out, hidden);
  return out;
}

Result<std::vector<Entry>> verify_range(std::string_view proof, const Digest& digest,
                                        const KeyRange& range) {
  struct Parent {
    std::uint16_t position;
    std::optional<Subtree> left;
  };
  std::vector<Entry> entries;
  if (proof.empty() && digest == Digest()) return entries;
  std::vector<Parent> parents;
  for (ByteReader in(proof);;) {
    const auto tag = static_cast<Tag>(in.number<std::uint8_t>());
    if (tag == Tag::inner) {
      const auto position = in.number<std::uint16_t>();
      if (!parents.empty() && position <= parents.back().position) return refused("is malformed");
      parents.push_back({position, std::nullopt});
      continue;
    }
    auto subtree = read_subtree(tag, in, range, entries);
    if (in.failed()) return refused("is malformed");
    for (; subtree && !parents.empty() && parents.back().left; parents.pop_back()) {
      subtree = join(parents.back().position, *parents.back().left, *subtree);
    }
    if (!subtree) return refused("does not show exactly the keys that were asked for");
    if (!parents.empty()) {
      parents.back().left = subtree;
      continue;
    }
    if (!in.empty() || !subtree->sample) return refused("is malformed");
    if (subtree->digest != digest) return refused("does not match the state that was signed");
    return entries;
  }
}

}  // namespace paxledger::kv
