#include "node/drivers/image_architecture.hpp"

#include "node/drivers/image_source.hpp"

#include <nlohmann/json.hpp>

#include <algorithm>
#include <deque>
#include <set>

namespace glocal::node {
namespace {

/// Each may cost a pass over an archive. Public images have up to ten platforms, each with an attestation.
constexpr std::size_t most_files_read = 64;
constexpr std::size_t most_shown_bytes = 16;
constexpr auto letters_of_names = "abcdefghijklmnopqrstuvwxyz0123456789_";

std::string file_of(const blob_reference& blob) {
  return "blobs/sha256/" + blob.digest.substr(blob.digest.find(':') + 1);
}

/// The manifests or indexes that the reference may mean.
std::deque<std::string> files_in_index(const image_reference& image, const std::string& index) {
  const bool by_digest = image.what == image_reference::kind::layout && !image.digest.empty();
  std::deque<std::string> out;
  for (const auto& each : blobs_named_in(index).value_or(std::vector<blob_reference>{}))
    if (by_digest ? each.digest == image.digest : image.tag.empty() || each.tag == image.tag)
      out.push_back(file_of(each));
  return out;
}

/// The configurations that the reference may mean. `fw:v1` is saved as that, or as `docker.io/library/fw:v1`.
std::deque<std::string> files_in_saved_list(const image_reference& image, const std::string& list) {
  const auto is_meant = [&](const nlohmann::json& name) {
    return name.is_string() && ("/" + name.get<std::string>()).ends_with("/" + image.tag);
  };
  std::deque<std::string> all, named;
  for (const auto& each : nlohmann::json::parse(list, nullptr, false))
    if (each.contains("Config") && each["Config"].is_string()) {
      all.push_back(each["Config"].get<std::string>());
      if (each.contains("RepoTags") && std::any_of(each["RepoTags"].begin(), each["RepoTags"].end(), is_meant))
        named.push_back(all.back());
    }
  return named.empty() ? all : named;
}

} // namespace

expected<void, std::string> check_architecture(const image_reference& image, const image_files& read) {
  auto left = image.what == image_reference::kind::docker_archive ? files_in_saved_list(image, read("manifest.json"))
                                                                  : files_in_index(image, read("index.json"));
  std::set<std::string> foreign;
  for (std::size_t count = 0; !left.empty(); left.pop_front()) {
    if (++count > most_files_read)
      return {};
    const auto text = read(left.front());
    const auto file = nlohmann::json::parse(text, nullptr, false);
    if (file.contains("architecture") && file["architecture"].is_string()) {
      const auto name = file["architecture"].get<std::string>();
      if (name == "amd64" || name == "x86_64" || name == "386" || name.empty())
        return {};
      if (name != "unknown") // of an attestation
        foreign.insert(name.substr(0, std::min(name.find_first_not_of(letters_of_names), most_shown_bytes)));
    } else if (auto named = blobs_named_in(text)) {
      if (file.contains("config"))
        named->resize(1); // its layers follow
      std::ranges::transform(*named, std::back_inserter(left), file_of);
    }
  }
  if (foreign.empty())
    return {};
  std::string names;
  for (const auto& name : foreign)
    names += (names.empty() ? "" : ", ") + name;
  return unexpected{"it is built for " + names + "; edges need an image for amd64"};
}

} // namespace glocal::node
