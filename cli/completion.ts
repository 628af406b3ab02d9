/**
 * Shell completion. On each Tab the shell calls `skein complete`, which offers commands, flags,
 * choices and node names.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import ofProgram from '@bomb.sh/tab/commander';
import type { Command } from 'commander';

/**
 * The script passes the typed words as arguments and never evaluates them. It falls back to file
 * names.
 */
export function completionScript(shell: string): string {
  const skein = `'${(process.argv[1] ?? 'skein').replaceAll("'", "'\\''")}'`;
  if (shell === 'fish')
    return `complete -c skein -a "(${skein} complete -- (commandline -opc)[2..] (commandline -ct) 2>/dev/null | string match -v ':*')"`;
  const script = `_skein() {
  local line word
  COMPREPLY=()
  while IFS= read -r line; do
    word="\${line%%$'\\t'*}"
    case "$word" in
      :*) ;;
      "\${COMP_WORDS[COMP_CWORD]}"*) COMPREPLY+=("$word") ;;
    esac
  done < <(${skein} complete -- "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -o default -F _skein skein`;
  return shell === 'zsh' ? `autoload -U +X bashcompinit && bashcompinit\n${script}` : script;
}

const SCRIPT = 'completion-script';

/** Adds the hidden `complete` command, which receives the words typed so far. */
export function addComplete(program: Command): void {
  const known = ofProgram(program, { completionCommandName: SCRIPT });
  known.commands.delete(SCRIPT);
  const node = known.commands.get('drain')?.arguments.get('node');
  if (!node) return;
  node.handler = (offer) => {
    for (const name of nodesIn(program.opts().data)) offer(name, 'node');
  };
}

function nodesIn(dataDir: string): readonly string[] {
  try {
    return readdirSync(join(dataDir, 'nodes'));
  } catch {
    return [];
  }
}
