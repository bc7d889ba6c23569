import type { Candidate, Completion } from './completion.ts';
import { shellWords } from './typed-line.ts';

export type Shell = 'bash' | 'zsh' | 'fish';

// Each script passes the line to `berth __complete`. The first line of the reply is `files`, `directories`, `words`, or
// `prefixes` for words that no space should follow. The other lines are candidates, which a script must never expand:
// they contain names that other people chose. `compgen -W`, for example, would run the commands in them.

const bash = `# bash completion for berth
_berth() {
  local program=berth kind candidate
  [[ $1 != */* ]] || program=\${1/#\\~/$HOME}
  COMPREPLY=()
  {
    read -r kind
    while IFS= read -r candidate; do COMPREPLY+=("$candidate"); done
  } < <("$program" __complete bash "\${COMP_LINE:0:COMP_POINT}" "$2" 2>/dev/null)
  case $kind in
    files) compopt -o default ;;
    directories) compopt -o dirnames ;;
    prefixes) compopt -o nospace ;;
  esac 2>/dev/null
  return 0
}
complete -F _berth berth`;

const zsh = `#compdef berth
_berth() {
  local program=berth
  local -a candidates
  [[ $words[1] != */* ]] || program=\${\${(Q)words[1]}/#\\~/$HOME}
  candidates=("\${(@f)$("$program" __complete zsh "\${(j: :)words[1,CURRENT-1]} $QIPREFIX$PREFIX" 2>/dev/null)}")
  local kind=$candidates[1]
  shift candidates
  case $kind in
    files) compset -P 1 '--*='; _files ;;
    directories) compset -P 1 '--*='; _files -/ ;;
    prefixes) _describe berth candidates -S '' ;;
    words) _describe berth candidates ;;
    *) return 1 ;;
  esac
}
# The file is either loaded from fpath at the first completion, or sourced.
if [[ $funcstack[1] == _berth ]]; then _berth "$@"; else compdef _berth berth; fi`;

const fish = `# fish completion for berth
function __berth_complete
    set -l program (commandline -opc)[1]
    string match -q '*/*' -- $program; or set program berth
    set program (string replace -r '^~' $HOME -- $program)
    command -q $program; or return
    set -l reply ($program __complete fish (commandline -cp | string collect) 2>/dev/null)
    switch "$reply[1]"
        case files
            # fish completes paths for a command that it does not know.
            complete -C "__berth_path "(commandline -ct)
        case directories
            complete -C "__berth_path "(commandline -ct) | string match -r '.*/$'
        case words prefixes
            string join \\n -- $reply[2..]
    end
end
complete -c berth -f -a '(__berth_complete)'`;

interface ShellSupport {
  readonly script: string;
  /** Where Debian's shell finds the script of a package. */
  readonly packagedPath: string;
  /** One line of the reply. `replaced` is the end of `line` that bash replaces. */
  format(candidate: Candidate, line: string, replaced: string): string;
}

export const shells: Readonly<Record<Shell, ShellSupport>> = {
  bash: { script: bash, packagedPath: '/usr/share/bash-completion/completions/berth', format: bashText },
  zsh: {
    script: zsh,
    packagedPath: '/usr/share/zsh/vendor-completions/_berth',
    format: ({ description, word }) => word.replaceAll(/[\\:]/g, '\\$&') + (description ? `:${description}` : ''),
  },
  fish: {
    script: fish,
    packagedPath: '/usr/share/fish/vendor_completions.d/berth.fish',
    format: ({ description, word }) => (description ? `${word}\t${description}` : word),
  },
};

export function replyLines(shell: Shell, completion: Completion, line: string, replaced: string): readonly string[] {
  if (typeof completion === 'string') return [completion];
  const kind = completion.some(({ word }) => /[/=:]$/.test(word)) ? 'prefixes' : 'words';
  return [kind, ...completion.map((candidate) => shells[shell].format(candidate, line, replaced))];
}

/** Unlike the other shells, bash inserts a candidate without quoting it, and replaces only what follows `=` or `:`. */
function bashText({ word }: Candidate, line: string, replaced: string): string {
  // After `sudo`, the package bash-completion passes the separator itself.
  const length = /^[=:]$/.test(replaced) ? 0 : replaced.length;
  const { current: kept, quote } = shellWords(line.slice(0, line.length - length));
  const text = word.slice(kept.length);
  if (quote === "'") return text.replaceAll("'", "'\\''");
  if (quote === '"') return text.replaceAll(/["\\$`]/g, '\\$&').replaceAll('!', '"\\!"');
  return text.replaceAll(/[^\w@%+=:,./\P{ASCII}-]/gu, '\\$&');
}
