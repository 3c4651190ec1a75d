// Proactive content negotiation: Accept and Accept-Encoding with quality values (RFC 9110, 12.5).
//
// Pure. Qualities are in thousandths; 0 means "not acceptable".
#pragma once

#include "runtime/http.hpp"

#include <optional>
#include <string>
#include <string_view>

namespace ouro::api {

constexpr unsigned quality_max = 1000;

/// All lines of a list-valued header field, joined with commas. Empty if there is none.
std::string joined_field(const HttpHead& head, std::string_view name);

/// The highest quality of the list members that are exactly `name`; nothing if there is none.
std::optional<unsigned> listed_quality(std::string_view list, std::string_view name);

/// The quality that `accept` gives the media type `type`, by its most specific matching range. An
/// empty `accept` accepts everything.
unsigned media_quality(std::string_view accept, std::string_view type);

/// Whether `accept` names `type` itself, and rates it at least as high as the route's `standard`.
bool asks_for_media(std::string_view accept, std::string_view type, std::string_view standard);

/// A warning if the type that a value is written with is a media range, such as `image/*`, which
/// has a meaning only in Accept.
std::optional<std::string> media_range_warning(std::string_view content_type);

/// The quality that `accept_encoding` gives `coding`, or 0 if an uncompressed response suits the
/// client better.
unsigned coding_quality(std::string_view accept_encoding, std::string_view coding);

}  // namespace ouro::api
