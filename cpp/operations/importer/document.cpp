#include "operations/importer/document.hpp"

#include <yaml-cpp/eventhandler.h>
#include <yaml-cpp/exceptions.h>
#include <yaml-cpp/parser.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include "base/try.hpp"
#include "base/utf8.hpp"
#include "core/kv/commands/layout.hpp"
#include "operations/importer/yaml_scalars.hpp"

namespace paxledger::importer {
namespace {

// Builds a tree from the events of a parser. After an error it ignores them, and returns false.
//
// Invariant: depth and size are bounded, also where aliases multiply a small file.
class ElementBuilder {
 public:
  bool fail(std::uint64_t line, std::string_view cause, ErrorCode code = ErrorCode::bad_request) {
    if (!error_) error_ = line_error(line, cause, code);
    return false;
  }
  [[nodiscard]] bool has_failed() const { return error_.has_value(); }

  // Counts a new element, or a copy of a tree, against the bounds.
  bool admit(const Element& element, std::size_t depth = 0) {
    bytes_ += sizeof element + element.name.size() + element.text.size();
    if (open_.size() + depth > kLevelsMax) fail(element.line, "it is nested too deeply");
    if (bytes_ > kTreeBytesMax)
      fail(element.line, "it has too many values; split the file", ErrorCode::too_large);
    return !error_ && std::ranges::all_of(element.children, [&](const Element& child) {
      return admit(child, depth + 1);
    });
  }

  bool open(Element::Kind kind, std::uint64_t line) {
    if (admit({kind, line})) open_.push_back({{kind, line}, {}});
    return !error_;
  }
  // Precondition: no error, and a list or a map is open.
  Element close() {
    Element closed = std::move(open_.back().element);
    open_.pop_back();
    return closed;
  }

  // In a map, names and values take turns.
  bool add(Element element) {
    auto& [parent, name] = open_.back();
    if (parent.kind == Element::Kind::map && !name) {
      if (element.kind >= Element::Kind::list)
        return fail(element.line, "a name must be text; quote a value that starts with {");
      name = std::move(element);
      return true;
    }
    if (name) {
      element.name = std::move(name->text);
      element.line = name->line;
      name.reset();
    }
    parent.children.push_back(std::move(element));
    return true;
  }

  [[nodiscard]] bool awaits_value() const { return open_.back().name.has_value(); }

  Result<std::vector<Element>> finish() {
    if (error_) return *error_;
    std::vector<Element>& documents = open_.front().element.children;
    std::erase_if(documents, [](const Element& each) { return each.is_null(); });
    return std::move(documents);
  }

 private:
  static constexpr std::size_t kLevelsMax = 100;
  static constexpr std::size_t kTreeBytesMax = 8 * kDocumentBytesMax;

  struct Level {
    Element element;
    std::optional<Element> name;  // of the next member
  };

  std::vector<Level> open_{Level{{Element::Kind::list}, {}}};
  std::size_t bytes_ = 0;
  std::optional<Error> error_;
};

class JsonEvents final : public Json::json_sax_t {
 public:
  JsonEvents(std::string_view text, std::uint64_t first_line)
      : stream_(std::string(text)), cursor_{text, first_line} {}

  Result<std::vector<Element>> read() {
    Json::sax_parse(stream_, this, Json::input_format_t::json, /*strict=*/true,
                    /*ignore_comments=*/true);
    return tree_.finish();
  }

  bool null() override { return literal("null"); }
  bool boolean(bool value) override { return literal(value ? "true" : "false"); }
  // The parser calls this only for numbers with a minus sign.
  bool number_integer(std::int64_t value) override {
    return literal(value == 0 ? "-0" : std::to_string(value));
  }
  bool number_unsigned(std::uint64_t value) override { return literal(std::to_string(value)); }
  bool number_float(double, const std::string& text) override { return literal(text); }
  bool string(std::string& text) override { return add({Element::Kind::string, line(), text}); }
  bool key(std::string& text) override { return string(text); }
  bool binary(Json::binary_t&) override { return false; }
  bool start_object(std::size_t) override { return tree_.open(Element::Kind::map, line()); }
  bool start_array(std::size_t) override { return tree_.open(Element::Kind::list, line()); }
  bool end_object() override { return tree_.add(tree_.close()); }
  bool end_array() override { return end_object(); }
  bool parse_error(std::size_t, const std::string&, const Json::exception& error) override {
    const std::string_view cause = error.what();  // after an id in brackets
    return tree_.fail(line(), "expected JSON:" + shorten(cause.substr(cause.find(']') + 1), 200));
  }

 private:
  bool add(Element element) { return tree_.admit(element) && tree_.add(std::move(element)); }
  bool literal(const std::string& text) { return add({Element::Kind::literal, line(), text}); }
  // Returns the line of the last character that the parser has read.
  std::uint64_t line() {
    const auto unread =
        static_cast<std::size_t>(std::max<std::streamsize>(stream_.rdbuf()->in_avail(), 0));
    if (cursor_.rest.size() > unread) cursor_.take(cursor_.rest.size() - unread - 1);
    return cursor_.line;
  }

  std::istringstream stream_;
  TextCursor cursor_;
  ElementBuilder tree_;
};

// Feeds yaml-cpp, and bounds its memory. It queues all tokens of a collection in brackets before it
// reports the first, with some hundred bytes for each. So the input ends early if more separators
// pass between two scalars than one value can have.
class YamlInput final : public std::streambuf {
 public:
  // Without an end marker, yaml-cpp accepts a quote that is never closed.
  explicit YamlInput(std::string_view text)
      : text_(std::string(text) + (text.ends_with('\n') ? "..." : "\n...")) {
    setg(text_.data(), text_.data(), text_.data());
  }

  void note_scalar() { separators_ = 0; }
  [[nodiscard]] bool was_cut() const { return was_cut_; }
  [[nodiscard]] std::string_view line_at(std::size_t position) const {
    const std::size_t begin = text_.rfind('\n', position) + 1;
    return std::string_view(text_).substr(begin, text_.find('\n', begin) - begin);
  }

 private:
  int_type underflow() override {
    was_cut_ |= separators_ > kv::kValueBytesMax;
    const std::string_view next = std::string_view(text_).substr(served_, 4096);
    if (was_cut_ || next.empty()) return traits_type::eof();
    for (const char each : next) {
      if (each == ',' || each == ':' || each == '[' || each == '{') ++separators_;
    }
    served_ += next.size();
    setg(text_.data(), egptr(), text_.data() + served_);
    return traits_type::to_int_type(next.front());
  }

  std::string text_;
  std::size_t served_ = 0;
  std::size_t separators_ = 0;
  bool was_cut_ = false;
};

// yaml-cpp turns the escapes \_ and \N into the single bytes A0 and 85. The file itself is UTF-8,
// so every stray byte is one of those.
std::string with_whole_characters(std::string_view scalar) {
  std::string text;
  for (;;) {
    const std::size_t valid = utf8_length(scalar);
    text += scalar.substr(0, valid);
    if (valid == scalar.size()) return text;
    text += {'\xc2', scalar[valid]};
    scalar.remove_prefix(valid + 1);
  }
}

class YamlEvents final : public YAML::EventHandler {
 public:
  explicit YamlEvents(std::string_view text) : input_(text) {}

  Result<std::vector<Element>> read() {
    std::istream stream(&input_);
    try {
      YAML::Parser parser(stream);
      while (!tree_.has_failed() && parser.HandleNextDocument(*this)) anchored_.clear();
    } catch (const YAML::Exception& error) {
      tree_.fail(line_of(error.mark), "expected YAML (check quotes and indentation): " + error.msg);
    }
    if (input_.was_cut()) {
      return Error{ErrorCode::too_large,
                   "a list or mapping in brackets has too many values; split the file, or convert "
                   "it to JSON"};
    }
    return tree_.finish();
  }

  void OnDocumentStart(const YAML::Mark& mark) override {
    // At a stray comma, yaml-cpp reports empty documents for ever.
    if (std::exchange(document_start_, mark.pos) == mark.pos)
      tree_.fail(line_of(mark), "expected YAML");
  }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    if (!tree_.has_failed() && tree_.awaits_value() && !open_.back().has_brackets) check_colon();
    OnScalar(mark, "?", anchor, "null");
  }
  void OnScalar(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                const std::string& text) override {
    check_tag(mark, tag);
    input_.note_scalar();
    last_scalar_ = mark;
    const bool is_unquoted = tag != "!" && !tag.ends_with(":str");
    const bool is_literal = is_unquoted && Json::accept(text);
    Element element{is_literal ? Element::Kind::literal : Element::Kind::string, line_of(mark),
                    with_whole_characters(text)};
    element.is_unquoted = is_unquoted && !is_literal;
    if (tree_.admit(element)) add(std::move(element), anchor);
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    last_scalar_ = mark;
    if (!anchored_.contains(anchor)) tree_.fail(line_of(mark), "the alias contains itself");
    if (tree_.admit(anchored_[anchor])) tree_.add(anchored_[anchor]);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value style) override {
    open(Element::Kind::list, mark, tag, anchor, style);
  }
  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value style) override {
    open(Element::Kind::map, mark, tag, anchor, style);
  }
  void OnSequenceEnd() override { OnMapEnd(); }
  void OnMapEnd() override {
    if (!tree_.has_failed()) add(merged(tree_.close()), open_.back().anchor);
    open_.pop_back();
  }

 private:
  static std::uint64_t line_of(const YAML::Mark& mark) {
    return static_cast<std::uint64_t>(mark.line) + 1;
  }

  // yaml-cpp takes a last line such as host=db for a name without a value.
  void check_colon() {
    const std::string line =
        std::string(input_.line_at(static_cast<std::size_t>(last_scalar_.pos))) + ' ';
    for (const char* const sign : {": ", ":\t", "? "}) {
      if (line.find(sign) != std::string::npos) return;
    }
    tree_.fail(
        line_of(last_scalar_),
        "expected YAML, but the colon is missing; for Java's files, pass --format properties");
  }

  // A tag such as !secret or !!binary says that the text is not the value.
  void check_tag(const YAML::Mark& mark, const std::string& tag) {
    if (tag.size() <= 1 || (tag.starts_with("tag:yaml.org,") && !tag.ends_with(":binary"))) return;
    tree_.fail(line_of(mark), "the tag " + shorten(tag) + " is not supported; quote the value");
  }
  void open(Element::Kind kind, const YAML::Mark& mark, const std::string& tag,
            YAML::anchor_t anchor, YAML::EmitterStyle::value style) {
    check_tag(mark, tag);
    tree_.open(kind, line_of(mark));
    const bool is_inside_brackets = !open_.empty() && open_.back().has_brackets;
    open_.push_back({anchor, is_inside_brackets || style == YAML::EmitterStyle::Flow});
  }
  void add(Element element, YAML::anchor_t anchor) {
    if (anchor != YAML::NullAnchor && tree_.admit(element)) anchored_[anchor] = element;
    tree_.add(std::move(element));
  }

  // Replaces `<<: *defaults` by those members of the defaults that the map lacks.
  Element merged(Element map) {
    if (!map.has("<<")) return map;
    std::set<std::string> names;
    for (const Element& member : map.children) names.insert(member.name);
    const auto inherit = [&](Element& defaults) {
      if (defaults.kind != Element::Kind::map) tree_.fail(defaults.line, "<< needs a mapping");
      for (Element& member : defaults.children) {
        if (names.insert(member.name).second) map.children.push_back(std::move(member));
      }
    };
    for (Element& member : std::exchange(map.children, {})) {
      if (member.name != "<<") {
        map.children.push_back(std::move(member));
      } else if (member.kind == Element::Kind::list) {
        std::ranges::for_each(member.children, inherit);
      } else {
        inherit(member);
      }
    }
    return map;
  }

  struct Collection {
    YAML::anchor_t anchor;
    bool has_brackets;
  };

  YamlInput input_;
  YAML::Mark last_scalar_;
  ElementBuilder tree_;
  std::map<YAML::anchor_t, Element> anchored_;
  std::vector<Collection> open_;
  int document_start_ = -1;
};

}  // namespace

const Element* Element::find(std::string_view lower_name) const {
  const auto found = std::ranges::find_if(
      children, [&](const Element& each) { return lower_ascii(each.name) == lower_name; });
  return found == children.end() ? nullptr : &*found;
}

std::string Element::json() const {
  if (is_unquoted) {
    if (std::string typed = json_of_scalar(text); !typed.empty()) return typed;
  }
  if (kind == Kind::string) return terminal::dump(text);
  if (kind == Kind::literal) return text;
  std::string inner;
  for (const Element& child : children) {
    if (!inner.empty()) inner += ',';
    if (kind == Kind::map) inner += terminal::dump(child.name) + ':';
    inner += child.json();
  }
  return kind == Kind::map ? '{' + inner + '}' : '[' + inner + ']';
}

Result<Element> parse_json_document(std::string_view text, std::uint64_t first_line) {
  ASSIGN_OR_RETURN(documents, JsonEvents(text, first_line).read());
  return documents.empty() ? Element() : std::move(documents.front());
}

Result<std::vector<Element>> parse_yaml_documents(std::string_view text) {
  // JSON is YAML too, and its own parser needs far less memory. But that knows no merge keys.
  if (Json::accept(text) && text.find("\"<<\"") == std::string_view::npos)
    return JsonEvents(text, 1).read();
  return YamlEvents(text).read();
}

}  // namespace paxledger::importer
