#include "node/drivers/image_source.hpp"

#include "base/os/descriptor.hpp"
#include "base/sha256.hpp"
#include "node/drivers/image_architecture.hpp"
#include "node/process.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cerrno>
#include <fstream>
#include <memory>
#include <set>
#include <system_error>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace glocal::node {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view oci_manifest = "application/vnd.oci.image.manifest.v1+json";
constexpr auto tag_annotation = "org.opencontainers.image.ref.name";
constexpr std::size_t most_blobs = 4096, block_bytes = std::size_t{64} << 10;
constexpr std::chrono::minutes listing_time{1};

unexpected<image_problem> problem_with(const fs::path& file, const std::string& what, bool is_missing = false) {
  return unexpected{image_problem{file.string() + ": " + what, is_missing}};
}

unexpected<image_problem> failure_at(const fs::path& file, int code = errno) {
  return problem_with(file, std::generic_category().message(code), code == ENOENT);
}

struct public_file {
  fs::path path;
  descriptor content;
  std::uint64_t bytes = 0;
};

/// What is judged is the file that was opened, whatever becomes of its name meanwhile.
expected<public_file, image_problem> open_public(const fs::path& path, const file_rules& rules) {
  const descriptor place{::open(path.c_str(), O_PATH | O_CLOEXEC)};
  struct stat status{};
  if (!place || ::fstat(place.get(), &status) != 0)
    return failure_at(path);
  const auto own_name = "/proc/self/fd/" + std::to_string(place.get());
  std::error_code absent;
  if (!S_ISREG(status.st_mode))
    return problem_with(path, "it is not a regular file");
  if ((status.st_mode & S_IROTH) == 0 || !may_be_named(rules, fs::read_symlink(own_name, absent)))
    return problem_with(path, "every user must be allowed to read an image (chmod -R a+rX), and it can't be among "
                              "the node's own files or in /run");
  descriptor content{::open(own_name.c_str(), O_RDONLY | O_CLOEXEC)};
  if (!content)
    return failure_at(path);
  return public_file{path, std::move(content), static_cast<std::uint64_t>(status.st_size)};
}

/// The store may be on the same disk.
bool has_room_for(const public_file& file, const fs::path& copy) {
  struct stat status{};
  std::error_code unknown;
  return ::fstat(file.content.get(), &status) == 0 && static_cast<std::uint64_t>(status.st_blocks) * S_BLKSIZE <=
                                                          fs::space(copy.parent_path(), unknown).available / 2;
}

/// Reads the file once. @param wanted its digest; empty: any. @param text gets its content, if not null.
/// @return its digest.
expected<std::string, image_problem> read_file(const public_file& file, const std::string& wanted,
                                               const image_reading& how, std::string* text = nullptr) {
  if (text != nullptr && file.bytes > most_manifest_bytes)
    return problem_with(file.path, "it is damaged: too large for a manifest");
  if (text == nullptr && !wanted.empty() && file.bytes > how.most_checked_bytes.value_or(file.bytes))
    return wanted;
  descriptor copy;
  if (!how.copy.empty()) {
    if (!has_room_for(file, how.copy))
      return problem_with(file.path, "its copy would take more than half of the free space in the data directory");
    copy = descriptor{::open(how.copy.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644)};
    if (!copy || ::ftruncate(copy.get(), static_cast<off_t>(file.bytes)) != 0)
      return failure_at(how.copy);
  }
  sha256 sum;
  const std::string zeros(block_bytes, '\0');
  auto block = zeros;
  for (std::uint64_t at = 0; at < file.bytes; at += block.size()) {
    block.resize(std::min<std::uint64_t>(block_bytes, file.bytes - at));
    if (how.stop.stop_requested())
      return failure_at(file.path, ECANCELED);
    if (::pread(file.content.get(), block.data(), block.size(), static_cast<off_t>(at)) != std::ssize(block))
      return problem_with(file.path, "it can't be read to its end");
    sum.add(block);
    if (text != nullptr)
      *text += block;
    // A disk image is mostly holes, and its copy has them too.
    if (copy && block != zeros &&
        ::pwrite(copy.get(), block.data(), block.size(), static_cast<off_t>(at)) != std::ssize(block))
      return problem_with(how.copy, "it can't be written; is the disk full?");
  }
  auto found = "sha256:" + sum.hex();
  if (!wanted.empty() && found != wanted)
    return problem_with(file.path, "it is damaged or was replaced: its digest is " + found + ", not " + wanted);
  return found;
}

/// A digest alone would pin a file that was cut short.
expected<void, image_problem> check_archive(const public_file& file, const char* member) {
  const auto listed = run_checked({.argv = {"tar", "--list", "--file=/dev/fd/3"},
                                   .timeout = listing_time,
                                   .inherited = file.content.get(),
                                   .label = "tar"});
  if (!listed)
    return problem_with(file.path, "it is damaged, or no archive: " +
                                       listed.error().message.substr(0, listed.error().message.find('\n')));
  if (listed->find(std::string{member} + '\n') == std::string::npos)
    return problem_with(file.path, "it is not this kind of archive: it has no " + std::string{member});
  return {};
}

/// Empty if it has none of that name, with or without `./` before it.
std::string member_of(const public_file& archive, const std::string& name) {
  auto text = run_checked(
      {.argv = {"tar", "--extract", "--to-stdout", "--occurrence", "--no-anchored", "--file=/dev/fd/3", "--", name},
       .timeout = listing_time,
       .inherited = archive.content.get()});
  return text ? std::move(*text) : std::string{};
}

expected<read_image, image_problem> read_single_file(const image_reference& image, const file_rules& rules,
                                                     const image_reading& how) {
  const auto file = open_public(image.location, rules);
  if (!file)
    return unexpected{file.error()};
  if (file->bytes == 0)
    return problem_with(file->path, "it is empty");
  if (image.what != image_reference::kind::file && image.digest.empty())
    if (const auto sound =
            check_archive(*file, image.what == image_reference::kind::oci_archive ? "index.json" : "manifest.json");
        !sound)
      return unexpected{sound.error()};
  const auto digest = read_file(*file, image.digest, how);
  if (!digest)
    return unexpected{digest.error()};
  const bool is_read = image.digest.empty() || file->bytes <= how.most_checked_bytes.value_or(file->bytes);
  if (image.what != image_reference::kind::file && is_read && how.copy.empty())
    if (const auto fits = check_architecture(image, std::bind_front(member_of, std::cref(*file))); !fits)
      return problem_with(file->path, fits.error());
  return read_image{*digest};
}

/// Follows an image's blobs from the layout's index (OCI image format, "OCI Image Layout Specification").
class layout_reader {
public:
  layout_reader(const image_reference& image, const file_rules& rules, const image_reading& how)
      : image_{image}, rules_{rules}, how_{how} {}

  expected<read_image, image_problem> read() {
    const auto top = find_manifest();
    if (!top)
      return unexpected{top.error()};
    std::error_code seen_below;
    if (!how_.copy.empty())
      fs::create_directories(how_.copy / "blobs/sha256", seen_below);
    std::vector<blob_reference> left{*top};
    for (std::set<std::string> seen; !left.empty();) {
      const auto blob = std::move(left.back());
      left.pop_back();
      if (!seen.insert(blob.digest).second)
        continue;
      if (seen.size() > most_blobs)
        return problem_with(image_.location, "the image has more than " + std::to_string(most_blobs) + " blobs");
      const auto named = read_blob(blob);
      if (named)
        left.insert(left.end(), named->begin(), named->end());
      // A list of platforms need not have them all.
      else if (!named.error().is_missing || blob.digest == top->digest || !names_blobs(blob))
        return unexpected{image_problem{named.error().message}};
    }
    if (const auto fits = check_architecture(image_, std::bind_front(&layout_reader::text_of, this)); !fits)
      return problem_with(image_.location, fits.error());
    if (!how_.copy.empty() && !write_index(*top))
      return problem_with(how_.copy, "it can't be written; is the disk full?");
    return read_image{top->digest, top->media_type == oci_manifest};
  }

private:
  static bool names_blobs(const blob_reference& blob) {
    return blob.media_type.find(".manifest.") != std::string::npos ||
           blob.media_type.find(".index.") != std::string::npos;
  }

  static fs::path place_of(const blob_reference& blob) {
    return fs::path{"blobs/sha256"} / blob.digest.substr(blob.digest.find(':') + 1);
  }

  [[nodiscard]] expected<std::vector<blob_reference>, image_problem>
  read_list(const fs::path& name, const std::string& digest, const image_reading& how) const {
    const auto file = open_public(image_.location / name, rules_);
    if (!file)
      return unexpected{file.error()};
    std::string text;
    if (const auto done = read_file(*file, digest, how, &text); !done)
      return unexpected{done.error()};
    auto named = blobs_named_in(text);
    if (!named)
      return problem_with(file->path, "it is damaged: neither an OCI index nor a manifest");
    return std::move(*named);
  }

  /// Empty if it can't be read.
  [[nodiscard]] std::string text_of(const std::string& name) const {
    std::string text;
    const auto file = open_public(fs::path{image_.location} / name, rules_);
    return file && read_file(*file, "", {}, &text) ? text : std::string{};
  }

  /// A digest counts before a tag, which may have moved on to a newer image.
  [[nodiscard]] expected<blob_reference, image_problem> find_manifest() const {
    const auto all = read_list("index.json", "", {});
    if (!all)
      return unexpected{all.error()};
    std::string there;
    for (const auto& each : *all) {
      if (!image_.digest.empty() ? each.digest == image_.digest
          : image_.tag.empty()   ? all->size() == 1
                                 : each.tag == image_.tag)
        return each;
      if (constexpr std::size_t enough = 200; there.size() < enough)
        there += (there.empty() ? "" : ", ") + each.tag.substr(0, enough) + "@" + each.digest;
    }
    const auto& wanted = image_.digest.empty() ? image_.tag : image_.digest;
    return problem_with(image_.location, (wanted.empty() ? "name an image by its tag" : "it has no image " + wanted) +
                                             "; it has: " + (there.empty() ? "none" : there));
  }

  /// @return the blobs that it names.
  [[nodiscard]] expected<std::vector<blob_reference>, image_problem> read_blob(const blob_reference& blob) const {
    auto how = how_;
    if (!how.copy.empty())
      how.copy /= place_of(blob);
    if (names_blobs(blob))
      return read_list(place_of(blob), blob.digest, how);
    const auto file = open_public(image_.location / place_of(blob), rules_);
    if (!file)
      return unexpected{file.error()};
    if (const auto done = read_file(*file, blob.digest, how); !done)
      return unexpected{done.error()};
    return std::vector<blob_reference>{};
  }

  [[nodiscard]] bool write_index(const blob_reference& top) const {
    std::error_code seen_later;
    const nlohmann::json manifest{{"mediaType", top.media_type},
                                  {"digest", top.digest},
                                  {"size", fs::file_size(how_.copy / place_of(top), seen_later)},
                                  {"annotations", {{tag_annotation, copied_image_tag}}}};
    std::ofstream index{how_.copy / "index.json"}, marker{how_.copy / "oci-layout"};
    index << nlohmann::json{{"schemaVersion", 2}, {"manifests", nlohmann::json::array({manifest})}};
    marker << R"({"imageLayoutVersion":"1.0.0"})";
    return index.flush() && marker.flush();
  }

  const image_reference& image_;
  const file_rules& rules_;
  const image_reading& how_;
};

} // namespace

std::optional<std::vector<blob_reference>> blobs_named_in(std::string_view json_text) {
  const auto all = nlohmann::json::parse(json_text, nullptr, false);
  const auto text = [](const nlohmann::json& in, const char* key) {
    const auto found = in.find(key);
    return found != in.end() && found->is_string() ? found->get<std::string>() : std::string{};
  };
  std::vector<blob_reference> out;
  const auto add = [&](const nlohmann::json& each) {
    const auto notes = each.find("annotations");
    out.push_back(
        {text(each, "digest"), text(each, "mediaType"), notes == each.end() ? "" : text(*notes, tag_annotation)});
  };
  if (!all.contains("manifests") && !all.contains("config"))
    return std::nullopt;
  if (all.contains("config"))
    add(all["config"]);
  for (const auto* key : {"manifests", "layers"})
    if (all.contains(key))
      std::for_each(all[key].begin(), all[key].end(), add);
  if (!std::ranges::all_of(out, is_image_digest, &blob_reference::digest))
    return std::nullopt;
  return out;
}

expected<read_image, image_problem> read_local_image(const image_reference& image, const file_rules& rules,
                                                     const image_reading& how) {
  return image.what == image_reference::kind::layout ? layout_reader{image, rules, how}.read()
                                                     : read_single_file(image, rules, how);
}

} // namespace glocal::node
