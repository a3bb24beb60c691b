#pragma once
// Whether a container's image is built for x86-64. skopeo and umoci take an image of any architecture, and its program
// then fails with "exec format error".
//
// Sources: OCI image format ("Image Index", "Image Configuration"); the manifest.json of `docker save`.
// Threading: a pure function of its arguments.

#include "base/expected.hpp"
#include "node/config/image_reference.hpp"

#include <functional>

namespace glocal::node {

/// The text of a file by its path in the layout or archive; empty if it can't be read.
using image_files = std::function<std::string(const std::string& name)>;

/// An image passes if one of its platforms fits, or if it does not say. @error the architectures that it has.
[[nodiscard]] expected<void, std::string> check_architecture(const image_reference& image, const image_files& read);

} // namespace glocal::node
