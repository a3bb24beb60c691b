#pragma once
// Reads images from this machine's files, and checks them against their digests.
//
// The node reads on behalf of whoever applied the class, so it reads only regular files that a function's commands
// could name too (function_files.hpp). Threading: any thread; calls block for as long as the reading takes.

#include "node/config/image_reference.hpp"
#include "node/drivers/function_files.hpp"

#include <optional>
#include <stop_token>

namespace glocal::node {

struct image_problem {
  /// For the operator; it names the file.
  std::string message;
  /// Another machine may have it.
  bool is_missing = false;
};

struct image_reading {
  /// Where a copy goes: a file, or a layout whose one tag is `copied_image_tag`. Empty: nowhere.
  std::filesystem::path copy{};
  /// A larger file is not compared with a digest that it has already.
  std::optional<std::uint64_t> most_checked_bytes{};
  std::stop_token stop{};
};
inline constexpr auto copied_image_tag = "image";
/// What registries take as a manifest (OCI distribution specification, "Pushing Manifests").
inline constexpr std::size_t most_manifest_bytes = std::size_t{4} << 20;

struct read_image {
  /// `sha256:HEX`
  std::string digest;
  /// It is a layout with one OCI manifest: no list of platforms, and not in Docker's format.
  bool is_plain_layout = false;
};

/// REQUIRES: `image` is not in a registry. @error it is missing, private, damaged, not what its digest says, or for
/// another architecture. That of an archive is not checked if it is copied, or too large to be compared with its
/// digest.
[[nodiscard]] expected<read_image, image_problem>
read_local_image(const image_reference& image, const file_rules& rules, const image_reading& how = {});

/// A descriptor of the OCI image format.
struct blob_reference {
  std::string digest, media_type, tag;
};
/// What an index or a manifest refers to. Nothing if it is neither, or has a digest that is no SHA-256.
[[nodiscard]] std::optional<std::vector<blob_reference>> blobs_named_in(std::string_view json_text);

} // namespace glocal::node
