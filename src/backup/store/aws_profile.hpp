// Reads the shared `config` and `credentials` files of the AWS tools. Pure code.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace ouro::backup {

/// The settings of one section, by lower-case name. A setting that is indented below one without a
/// value has both names: "s3.addressing_style". Settings with empty values are left out.
using AwsSection = std::map<std::string, std::string, std::less<>>;

/// Reads the section "[KIND NAME]", or "[NAME]" if `kind` is empty. The profile "default" may omit
/// its kind. Lines that are not settings are ignored, and the last of repeated settings counts.
AwsSection read_aws_section(std::string_view file, std::string_view kind, std::string_view name);

/// Empty if the section does not have the setting.
std::string setting_of(const AwsSection& section, std::string_view name);

}  // namespace ouro::backup
