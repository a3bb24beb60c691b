#include "node/drivers/image_store.hpp"

#include "base/hash.hpp"
#include "base/net.hpp"
#include "node/drivers/image_architecture.hpp"
#include "node/drivers/image_source.hpp"
#include "node/process.hpp"

#include <cstdlib>
#include <fstream>

namespace glocal::node {
namespace {

namespace fs = std::filesystem;

/// An archive may hold several images.
std::string key_of(const image_reference& image) {
  return image.digest.substr(image.digest.find(':') + 1) + "." +
         std::to_string(hash_text(std::string{transport_of(image.what)} + image.tag));
}

bool is_on_loopback(const image_reference& image) {
  const auto authority = image.location.substr(0, image.location.find('/'));
  const auto host = authority.substr(0, authority.find(':'));
  return host == "localhost" || authority.starts_with("[::1]") || (host.starts_with("127.") && parse_ip(host));
}

/// As skopeo names it in its sandbox.
std::string source_of(const image_reference& image) {
  if (image.what == image_reference::kind::registry)
    return "docker://" + image.location + "@" + image.digest;
  const auto tag = image.what == image_reference::kind::layout ? copied_image_tag : image.tag;
  return std::string{transport_of(image.what)} + "/glocal/source" + (tag.empty() ? "" : ":" + tag);
}

/// Arguments: skopeo with its own. skopeo 1.9 misreads a `docker save` that is compressed with gzip, and no other.
constexpr auto gunzip_source = R"sh(cd /glocal
[ "$(od -An -N2 -tx1 source)" != ' 1f 8b' ] || { gzip -dc source >plain && mv plain source; } || exit
exec "$@")sh";

/// Turns `work/source`, or the image in its registry, into the layout `work/layout`. skopeo gets no capability, and
/// none of the node's credentials.
expected<void, std::string> convert(const image_reference& image, const fs::path& work, const file_rules& rules,
                                    command how) {
  const auto mounts = function_mounts(rules, {}, /*shares_user=*/true, {"--bind", work, "/glocal"});
  if (!mounts)
    return unexpected{mounts.error()};
  std::error_code unknown;
  auto& argv = how.argv;
  argv = {"prlimit",       "--fsize=" + std::to_string(fs::space(work, unknown).available / 2),
          "bwrap",         "--unshare-pid",
          "--unshare-ipc", "--die-with-parent",
          "--cap-drop",    "ALL"};
  argv.insert(argv.end(), mounts->begin(), mounts->end());
  argv.insert(argv.end(), {"--remount-ro", "/proc/sys/net"});
  if (image.what != image_reference::kind::registry)
    argv.emplace_back("--unshare-net");
  else if (const auto resolver = fs::canonical("/etc/resolv.conf", unknown); resolver.string().starts_with("/run/"))
    argv.insert(argv.end(), {"--ro-bind", resolver, resolver});
  argv.emplace_back("--");
  if (image.what == image_reference::kind::docker_archive)
    argv.insert(argv.end(), {"sh", "-c", gunzip_source, "glocal"});
  argv.insert(argv.end(), {"skopeo", "--tmpdir", "/glocal", "copy", "--quiet", "--remove-signatures", "--format", "oci",
                           "--dest-compress-level=1"});
  // Such a registry seldom has a certificate, and the digest proves the content.
  if (image.what == image_reference::kind::registry && is_on_loopback(image))
    argv.emplace_back("--src-tls-verify=false");
  argv.insert(argv.end(), {source_of(image), std::string{"oci:/glocal/layout:"} + copied_image_tag});
  how.environment = {"PATH=" + function_search_path(), "HOME=/tmp"};
  for (const auto* name : {"HTTPS_PROXY", "https_proxy", "NO_PROXY", "no_proxy"})
    if (const char* value = std::getenv(name))
      how.environment.push_back(std::string{name} + "=" + value);
  if (const auto done = run_checked(how); !done)
    return unexpected{to_string(image) + ": " + done.error().message};
  return {};
}

/// Nobody has looked into an image from a registry before. REQUIRES: the layout has no links.
expected<void, std::string> check_converted(const fs::path& layout) {
  image_reference only;
  only.what = image_reference::kind::layout;
  return check_architecture(only, [&](const std::string& name) {
    std::string text(most_manifest_bytes, '\0');
    text.resize(static_cast<std::size_t>(std::ifstream{layout / name}.read(text.data(), std::ssize(text)).gcount()));
    return text;
  });
}

/// Whatever the node's umask is. A link would lead out of the copy.
bool make_public(const fs::path& path) {
  std::error_code failure;
  const auto status = fs::symlink_status(path, failure);
  if (!fs::is_directory(status) && !fs::is_regular_file(status))
    return false;
  fs::permissions(path, static_cast<fs::perms>(fs::is_directory(status) ? 0755 : 0644), failure);
  if (fs::is_directory(status))
    for (const auto& entry : fs::directory_iterator{path, failure})
      if (!make_public(entry))
        return false;
  return !failure;
}

} // namespace

expected<fs::path, std::string> image_store::make_copy(const image_reference& image, const fs::path& work,
                                                       std::chrono::milliseconds time,
                                                       const std::stop_token& stop) const {
  auto out = work / "source";
  bool is_usable = false;
  if (image.what != image_reference::kind::registry) {
    const auto read = read_local_image(image, rules_, {.copy = out, .stop = stop});
    if (!read)
      return unexpected{read.error().message};
    is_usable = read->is_plain_layout || image.what == image_reference::kind::file;
  }
  if (!is_usable) {
    out = work / "layout";
    if (const auto done = convert(image, work, rules_, {.timeout = time, .label = "skopeo", .stop = stop}); !done)
      return unexpected{done.error()};
  }
  if (!make_public(out))
    return unexpected{"cannot make the copy of " + to_string(image) + " readable"};
  if (!is_usable)
    if (const auto fits = check_converted(out); !fits)
      return unexpected{to_string(image) + ": " + fits.error()};
  return out;
}

expected<std::vector<fs::path>, std::string> image_store::fetch(const std::string& instance,
                                                                const std::vector<image_reference>& images,
                                                                std::chrono::milliseconds time,
                                                                const std::stop_token& stop) {
  const auto mine = directory_ / "users" / instance, work = directory_ / "work" / instance;
  std::error_code failure;
  {
    const std::lock_guard lock{mutex_};
    fs::remove_all(mine, failure);
    fs::create_directories(directory_ / "copies", failure);
    fs::permissions(directory_, fs::perms::owner_all, failure);
    fs::create_directories(mine, failure);
    for (const auto& image : images)
      if (!std::ofstream{mine / key_of(image)})
        return unexpected{"cannot write in " + mine.string()};
    remove_unused();
  }
  std::vector<fs::path> out;
  for (const auto& image : images) {
    if (image.digest.empty())
      return unexpected{to_string(image) +
                        " has no digest, as the MANO's node could not read it; apply the class again"};
    const auto& copy = out.emplace_back(directory_ / "copies" / key_of(image));
    if (fs::exists(copy, failure))
      continue;
    fs::remove_all(work, failure);
    fs::create_directories(work, failure);
    const auto made = make_copy(image, work, time, stop);
    if (const std::lock_guard lock{mutex_}; made && !fs::exists(copy, failure)) // another instance may have been faster
      fs::rename(*made, copy, failure);
    std::error_code ignored;
    fs::remove_all(work, ignored);
    if (!made || failure)
      return unexpected{made ? "cannot create " + copy.string() + ": " + failure.message() : made.error()};
  }
  return out;
}

void image_store::release(const std::string& instance) {
  const std::lock_guard lock{mutex_};
  std::error_code absent;
  fs::remove_all(directory_ / "users" / instance, absent);
  remove_unused();
}

void image_store::release_all(const std::set<std::string>& spared) {
  const std::lock_guard lock{mutex_};
  std::error_code absent;
  fs::remove_all(directory_ / "work", absent);
  for (const auto& user : fs::directory_iterator{directory_ / "users", absent})
    if (!spared.contains(user.path().filename()))
      fs::remove_all(user, absent);
  remove_unused();
}

void image_store::remove_unused() {
  std::error_code absent;
  std::set<fs::path> used;
  for (const auto& entry : fs::recursive_directory_iterator{directory_ / "users", absent})
    used.insert(entry.path().filename());
  for (const auto& copy : fs::directory_iterator{directory_ / "copies", absent})
    if (!used.contains(copy.path().filename()))
      fs::remove_all(copy, absent);
}

} // namespace glocal::node
