#pragma once
// What the commands that change sets and records share: a file's lines go to one node in pieces, and then the command
// waits for the edges.

#include "tools/glocal/sets/set_commands.hpp"

#include <future>

namespace glocal::cli {

/// Lines on their way to the node that keeps them until they are committed. One piece travels while the next is read.
class line_upload {
public:
  struct piece {
    std::string text;
    /// Empty in the first.
    std::string upload;
  };
  /// Runs in a thread of its own. The answer is the upload's id.
  using sender = std::function<replied<std::string>(piece)>;
  template <class Answer>
  [[nodiscard]] static replied<std::string> id_in(const replied<Answer>& reply) {
    const node_reply& outcome = reply;
    return {outcome, reply.body.upload};
  }
  /// How the node counts the lines that it refuses.
  enum class numbering : std::uint8_t { by_piece, through };

  /// @param file for messages, and for read_file(); `-` is standard input.
  line_upload(std::string file, numbering counted, sender send)
      : file_{std::move(file)}, counted_{counted}, send_{std::move(send)} {}

  /// To this the caller appends one line, which stands for that of the file.
  std::string& text_for(std::size_t line);
  /// @param read gets the file, and a function to call after each line, which says whether to go on.
  /// @return an exit code; the reason is printed.
  [[nodiscard]] int
  read_file(const std::function<std::optional<members::bad_line>(std::istream&, const std::function<bool()>&)>& read);
  /// What has not been sent.
  [[nodiscard]] piece take_rest() { return {std::exchange(text_, {}), id_}; }
  /// Prints a refusal, with the file's line if it names one. @return the exit code.
  [[nodiscard]] int complain_of(const node_reply& refusal) const;

private:
  /// Waits for the piece that travels, if one does. False after a refusal.
  bool await_piece();

  const std::string file_;
  const numbering counted_;
  const sender send_;
  std::string id_, text_;
  /// In the file, of each line that the node may yet refuse.
  std::vector<std::uint32_t> lines_;
  std::size_t count_ = 0, travelling_ = 0;
  std::optional<node_reply> refusal_;
  std::future<replied<std::string>> answer_;
};

struct edges_at_position {
  std::size_t there = 0;
  /// The others, each with its problem if it has one.
  std::map<std::string, std::string> behind;
  bool may_come = false;

  /// `, in force at 2 of 3 edges`
  [[nodiscard]] std::string text() const;
  /// Names those that are behind. @return the exit code.
  [[nodiscard]] int complain_of_rest() const;
};

/// Until all edges have the set's change, or can't get it. @param mends_loss it is a load.
[[nodiscard]] edges_at_position await_edges(const node::cluster_state& state, const store_options& how,
                                            const std::string& set, const api::set_log_position& position,
                                            bool mends_loss);
/// A line for people; empty if none is void.
[[nodiscard]] std::string void_lines_text(const std::optional<api::void_line_list>& lines);

} // namespace glocal::cli
