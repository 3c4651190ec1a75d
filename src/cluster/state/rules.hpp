// Which values the metadata takes: the bounds of names, addresses, seats and properties.
#pragma once

#include "cluster/state/commands.hpp"
#include "cluster/state/state.hpp"

#include <cstdint>
#include <string>
#include <string_view>

namespace ouro::cluster {

/// Error invalid_argument.
Error invalid(std::string message);

/// Each: nothing, or Error invalid_argument that names what does not fit and what would.
Status check_node_name(std::string_view name);
Status check_bucket_name(std::string_view name);
Status check_region_name(std::string_view name);
/// `dataless`: the weight may be 0.
Status check_seat(const Seat& seat, bool dataless = false);
Status check_address(std::string_view host, std::uint16_t http_port, std::uint16_t peer_port);
/// True for addresses that no other machine can reach: 127.0.0.0/8, ::1 and localhost.
bool is_loopback(std::string_view host);
Status check_properties(const BucketProperties& properties);
/// The same, but a strong bucket may have an even n, which the loss of a region can leave it with.
Status check_stored_properties(const BucketProperties& properties);
/// check_properties(), and that the defaults are neither strong nor typed and have no `regions`.
Status check_defaults(const BucketProperties& defaults);
Status check_origin(const Origin& origin);
Status check_registration(const Registration& registration);
/// Whether a build can be in a cluster of the level; Error unsupported if it cannot.
Status check_features(const Features& features, std::uint32_t level);

/// The properties as a strong bucket stores them.
BucketProperties within_strong_limits(BucketProperties properties);

}  // namespace ouro::cluster
