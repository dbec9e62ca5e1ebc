#include "kv/proof.hpp"

#include "ledger/sha256.hpp"

namespace paxledger::kv {
namespace {

enum class Tag : std::uint8_t { entry, neighbour, inner, hidden };

// The keys that one child of an inner node could have. `sample` is any key below that node. If it
// is too short for that, all keys.
KeyRange span_of(std::string_view sample, unsigned position, std::size_t side) {
  const unsigned byte = position / kBitsPerKeyByte;
  const unsigned bit = position % kBitsPerKeyByte;
  if (sample.size() < byte + (bit == 0 ? 0 : 1)) return {};
  const std::string prefix(sample.substr(0, byte));
  if (bit == 0) {
    if (side == 0) return KeyRange::of_key(prefix);
    return {prefix + '\0', KeyRange::of_prefix(prefix).to};
  }
  const std::size_t width = 256U >> bit;
  const std::size_t low =
      (static_cast<std::uint8_t>(sample[byte]) / (2 * width) * 2 + side) * width;
  return {prefix + static_cast<char>(low),
          KeyRange::of_prefix(prefix + static_cast<char>(low + width - 1)).to};
}

const TreeNode* first_leaf(const TreeNode* node) {
  while (!node->is_leaf()) node = node->child(0).get();
  return node;
}

void append_leaf(std::string& out, const Entry& entry, const KeyRange& range) {
  if (range.contains(entry.key)) {
    out += static_cast<char>(Tag::entry);
    append_entry(out, entry);
  } else {
    out += static_cast<char>(Tag::neighbour);
    append_entry_head(out, entry);
    out += ledger::sha256({entry.value}).view();
  }
}

// A part of a proof that was read completely.
struct Subtree {
  Digest digest;
  std::optional<std::string_view> sample;  // one of its keys, unless it is hidden
};

// Reads anything but an inner node, and adds an entry of the range to `entries`.
std::optional<Subtree> read_subtree(Tag tag, ByteReader& in, const KeyRange& range,
                                    std::vector<Entry>& entries) {
  if (tag == Tag::hidden) return Subtree{in.digest(), std::nullopt};
  Entry entry = read_entry_head(in);
  if (tag != (range.contains(entry.key) ? Tag::entry : Tag::neighbour)) return std::nullopt;
  if (tag == Tag::neighbour) return Subtree{leaf_digest(entry, in.digest()), entry.key};
  entry.value = in.sized();
  entries.push_back(entry);
  return Subtree{leaf_digest(entry, ledger::sha256({entry.value})), entry.key};
}

// Nothing if a hidden child could have keys of the range.
std::optional<Subtree> join(std::uint16_t position, const Subtree& left, const Subtree& right,
                            const KeyRange& range) {
  const auto sample = left.sample ? left.sample : right.sample;
  if (!sample) return std::nullopt;
  const bool hides_one = !left.sample || !right.sample;
  if (hides_one && span_of(*sample, position, left.sample ? 1 : 0).overlaps(range)) {
    return std::nullopt;
  }
  return Subtree{inner_digest(position, left.digest, right.digest), sample};
}

Error refused(const char* reason) {
  return {ErrorCode::unverified, std::string("the proof ") + reason};
}

}  // namespace

KeyRange KeyRange::of_key(std::string_view key) {
  return {std::string(key), std::string(key) + '\0'};
}

KeyRange KeyRange::of_prefix(std::string_view prefix) {
  std::string end(prefix.substr(0, prefix.find_last_not_of('\xff') + 1));
  if (!end.empty()) ++end.back();
  return {std::string(prefix), std::move(end)};
}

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
    const TreeNode* first;  // its first leaf; null to hide it
  };
  std::string out;
  std::vector<Part> todo;
  if (tree.root() != nullptr) todo.push_back({tree.root(), first_leaf(tree.root())});
  while (!todo.empty()) {
    const auto [node, first] = todo.back();
    todo.pop_back();
    if (first == nullptr) {
      out += static_cast<char>(Tag::hidden);
      out += node->digest().view();
    } else if (node->is_leaf()) {
      append_leaf(out, node->entry(), range);
    } else {
      out += static_cast<char>(Tag::inner);
      append_le(out, node->position());
      const std::string_view sample = first->entry().key;
      const bool shows_right = span_of(sample, node->position(), 1).overlaps(range);
      // Show at least one side: the verifier needs a key below this node.
      const bool shows_left = !shows_right || span_of(sample, node->position(), 0).overlaps(range);
      const TreeNode* const right = node->child(1).get();
      todo.push_back({right, shows_right ? first_leaf(right) : nullptr});
      todo.push_back({node->child(0).get(), shows_left ? first : nullptr});
    }
  }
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
      subtree = join(parents.back().position, *parents.back().left, *subtree, range);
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
