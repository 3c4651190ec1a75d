#include "cli/commands/completion.hpp"

#include <fmt/format.h>

#include <functional>
#include <string_view>
#include <vector>

namespace ouro::cli {
namespace {

using Visit = std::function<void(const CommandDoc&)>;

/// It and all below it.
void walk(const CommandDoc& command, const Visit& visit) {
  visit(command);
  for (const CommandDoc& each : command.commands) walk(each, visit);
}

std::string joined(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) text += (text.empty() ? "" : " ") + word;
  return text;
}

/// `text` between single quotes, in which `special` characters have a backslash.
std::string quoted(std::string_view text, std::string_view special, std::string_view quote) {
  std::string out = "'";
  for (const char c : text) {
    if (special.find(c) != special.npos) out += '\\';
    if (c == '\'')
      out += quote;
    else
      out += c;
  }
  return out + "'";
}

/// How bash and zsh find out which command is being written: `at` grows word by word.
std::string steps(const CommandDoc& root) {
  std::string text;
  walk(root, [&](const CommandDoc& command) {
    if (&command != &root) text += (text.empty() ? "      \"" : "|\"") + command.path + "\"";
  });
  return text + ") at=\"$at $word\" ;;\n";
}

/// What the first argument of a command names, as `ouro __names` lists it; empty: nothing known.
std::string named_by(const CommandDoc& command) {
  if (command.arguments.empty()) return {};
  const std::string& name = command.arguments.front().names.front();
  return name == "NODE" ? "nodes" : name == "BUCKET" ? "buckets" : "";
}

/// Commands whose first argument names something that the cluster knows, told to bash and zsh.
std::string names_of(const CommandDoc& root) {
  std::string text;
  walk(root, [&](const CommandDoc& command) {
    if (const std::string what = named_by(command); !what.empty())
      text += fmt::format("    \"{}\") names={} ;;\n", command.path, what);
  });
  return text;
}

/// The words that options take, by command and option: "ouro serve --log-level".
std::string option_words(const CommandDoc& root, std::string_view before, std::string_view after) {
  std::string text;
  walk(root, [&](const CommandDoc& command) {
    for (const OptionDoc& option : command.options)
      if (!option.words.empty())
        text += fmt::format("    \"{} {}\") {}{}{} ;;\n", command.path, option.names.back(), before,
                            joined(option.words), after);
  });
  return text;
}

std::string bash_script(const CommandDoc& root) {
  std::string choices;
  walk(root, [&](const CommandDoc& command) {
    std::vector<std::string> words;
    for (const CommandDoc& each : command.commands) words.push_back(each.word);
    for (const OptionDoc& option : command.options) words.push_back(option.names.back());
    choices += fmt::format("      \"{}\") words=\"{}\" ;;\n", command.path, joined(words));
  });
  return fmt::format(
      "_{0}() {{\n  local at={0} word words= names= before=\"${{COMP_WORDS[COMP_CWORD-1]}}\"\n"
      "  for word in \"${{COMP_WORDS[@]:1:COMP_CWORD-1}}\"; do\n    case \"$at $word\" in\n{1}"
      "    esac\n  done\n  case \"$at $before\" in\n{2}"
      "    *) case \"$at\" in\n{3}    esac ;;\n  esac\n"
      "  [ \"${{at##* }}\" != \"$before\" ] || case \"$at\" in\n{4}  esac\n"
      "  if [[ -z $names || ${{COMP_WORDS[COMP_CWORD]}} == -* ]]; then\n"
      "    COMPREPLY=($(compgen -W \"$words\" -- \"${{COMP_WORDS[COMP_CWORD]}}\"))\n"
      // compgen -W would expand the names, and run the commands in them.
      "  else\n    COMPREPLY=()\n    while IFS= read -r word; do\n"
      "      printf -v word %q \"$word\"\n"
      "      [[ $word != \"${{COMP_WORDS[COMP_CWORD]}}\"* ]] || COMPREPLY+=(\"$word\")\n"
      "    done < <({0} __names $names 2>/dev/null)\n  fi\n"
      "  [ ${{#COMPREPLY[@]}} -gt 0 ] || COMPREPLY=($(compgen -f -- "
      "\"${{COMP_WORDS[COMP_CWORD]}}\"))\n}}\ncomplete -F _{0} {0}\n",
      root.word, steps(root), option_words(root, "words=\"", "\""), choices, names_of(root));
}

std::string zsh_script(const CommandDoc& root) {
  const auto choice = [](const std::string& word, const std::string& help) {
    return " '" + word + ":" + quoted(help, ":\\", "'\\''").substr(1);
  };
  std::string choices;
  walk(root, [&](const CommandDoc& command) {
    std::string words;
    for (const CommandDoc& each : command.commands) words += choice(each.word, each.summary);
    for (const OptionDoc& option : command.options)
      words += choice(option.names.back(), option.help);
    choices += fmt::format("      \"{}\") choices=({}) ;;\n", command.path, words);
  });
  // Sourced it registers itself; from a directory of functions it is called at once.
  return fmt::format(
      "#compdef {0}\ncompdef _{0} {0}\n_{0}() {{\n  local at={0} word names= "
      "before=${{words[CURRENT-1]}}\n"
      "  local -a choices\n"
      "  for word in ${{words[2,CURRENT-1]}}; do\n    case \"$at $word\" in\n{1}    esac\n  done\n"
      "  case \"$at $before\" in\n{2}    *) case \"$at\" in\n{3}    esac ;;\n  esac\n"
      "  [ \"${{at##* }}\" != \"$before\" ] || case \"$at\" in\n{4}  esac\n"
      "  [[ -z $names || ${{words[CURRENT]}} == -* ]] || "
      "choices=(${{(f)\"$({0} __names $names 2>/dev/null)\"}})\n"
      "  _describe {0} choices || _files\n}}\n"
      "if [ \"$funcstack[1]\" = \"_{0}\" ]; then _{0}; fi\n",
      root.word, steps(root), option_words(root, "choices=(", ")"), choices, names_of(root));
}

std::string fish_script(const CommandDoc& root) {
  const auto text_of = [](std::string_view text) { return quoted(text, "\\", "\\'"); };
  std::string script = fmt::format("complete -c {} -f\n", root.word);
  const std::function<void(const CommandDoc&, const std::string&)> tell =
      [&](const CommandDoc& command, const std::string& above) {
        std::string seen = above;
        if (&command != &root)
          seen += (above.empty() ? "" : "; and ") + ("__fish_seen_subcommand_from " + command.word);
        std::string here = seen.empty() ? "__fish_use_subcommand" : seen;
        if (!seen.empty() && !command.commands.empty()) {
          here += "; and not __fish_seen_subcommand_from";
          for (const CommandDoc& each : command.commands) here += " " + each.word;
        }
        const std::string begin = fmt::format("complete -c {} -n {}", root.word, text_of(here));
        for (const CommandDoc& each : command.commands)
          script += fmt::format("{} -a {} -d {}\n", begin, each.word, text_of(each.summary));
        for (const OptionDoc& argument : command.arguments)
          if (argument.takes_file()) script += begin + " -F\n";
        if (const std::string what = named_by(command); !what.empty())
          script += fmt::format("{} -a '({} __names {} 2>/dev/null)'\n", begin, root.word, what);
        for (const OptionDoc& option : command.options) {
          script += begin;
          for (const std::string& name : option.names)
            script += name.starts_with("--") ? " -l " + name.substr(2) : " -s " + name.substr(1);
          if (!option.words.empty())
            script += " -x -a " + text_of(joined(option.words));
          else if (option.takes_file())
            script += " -r -F";
          else if (!option.value.empty())
            script += " -x";
          script += " -d " + text_of(option.help) + "\n";
        }
        for (const CommandDoc& each : command.commands) tell(each, seen);
      };
  tell(root, "");
  return script;
}

}  // namespace

std::string completion_script(const CommandDoc& root, const std::string& shell) {
  if (shell == "fish") return fish_script(root);
  return shell == "zsh" ? zsh_script(root) : bash_script(root);
}

}  // namespace ouro::cli
