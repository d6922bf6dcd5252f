/** `odradek completion`: a shell completion script, derived from the declarations of the commands. */

import type { ToolContext } from "../frame/context.ts";
import { standardOptions } from "../frame/options/syntax.ts";
import { type OptionSpecs, ToolError, tool } from "../frame/tool.ts";
import { scriptNames } from "./common/script-names.ts";

const preambles: Readonly<Record<string, string>> = {
  bash: "",
  zsh: "autoload -Uz compinit bashcompinit\n(( $+functions[compdef] )) || compinit\nbashcompinit\n",
};

export const command = tool({
  operands: Object.keys(preambles).join("|"),
  options: {},
  async run(_, { operands: [shell = ""], io, tools }) {
    if (!Object.hasOwn(preambles, shell)) throw new ToolError("Name a shell, as in: source <(odradek completion bash)");
    io.write(`${preambles[shell]}${await completionScript(tools)}`);
  },
});

/** The patterns match "COMMAND SUBCOMMAND PREVIOUS-WORD". Without candidates the shell completes file names. */
function casesOf(prefix: string, options: OptionSpecs, subcommands: readonly string[] = []): string[] {
  const valued = Object.entries(options).filter(
    ([, { value, valueOptional }]) => value !== undefined && !valueOptional,
  );
  const flags = Object.keys({ ...options, ...standardOptions }).map((name) => `--${name}`);
  return [
    ...valued.map(([name, { choices = [] }]) => `    "${prefix} "*" --${name}") words="${choices.join(" ")}" ;;`),
    `    "${prefix} "*) words="${[...subcommands, ...flags].join(" ")}" ;;`,
  ];
}

async function completionScript(tools: ToolContext["tools"]): Promise<string> {
  const cases: string[] = [];
  const allSubcommands = new Set<string>();
  const renames: string[] = [];
  for (const [name, { load, script = name }] of Object.entries(tools)) {
    if (script !== name) renames.push(`${script}) name=${name} ;;`);
    const declared = (await load()).command;
    const subcommands = "subcommands" in declared ? declared.subcommands : {};
    for (const [word, { options }] of Object.entries(subcommands)) {
      allSubcommands.add(word);
      cases.push(...casesOf(`${name}:${word}`, options));
    }
    cases.push(...casesOf(`${name}:`, declared.options, Object.keys(subcommands)));
  }
  const scripts = scriptNames(tools).flatMap((name) => [name, `${name}.sh`]);
  return `_odradek() {
  local name=\${COMP_WORDS[0]##*/} subcommand= word words=
  name=\${name%.sh}
  case $name in ${renames.join(" ")} esac
  if [[ $name == odradek ]]; then name=\${COMP_WORDS[1]}; ((COMP_CWORD > 1)) || name=; fi
  for word in "\${COMP_WORDS[@]:1:$((COMP_CWORD - 1))}"; do
    case $word in ${[...allSubcommands].join("|")}) subcommand=$word ;; esac
  done
  case "\${name#kafka-}:$subcommand  \${COMP_WORDS[COMP_CWORD - 1]}" in
    ": "*) words="start verify storage ${Object.keys(tools).join(" ")}" ;;
${cases.join("\n")}
  esac
  COMPREPLY=($(compgen -W "$words" -- "\${COMP_WORDS[COMP_CWORD]}"))
}
complete -o default -F _odradek odradek ${scripts.join(" ")}
`;
}
