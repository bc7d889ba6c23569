// What the source of a move sends after the stop: the paths that have changed, and the changed ranges of large files.
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { HostCommands } from '../../host/host-commands.ts';
import { type CopyPlace, runScript } from '../capture/script-runs.ts';
import { outputOf } from '../file-system/host-script.ts';
import { makeDirectory } from '../files/agent-files.ts';
import { type RemovalPorts, removeVolumeData } from '../records/data-removal.ts';

const program = fileURLToPath(new URL('../file-system/range-program.ts', import.meta.url));

export interface ChangePorts extends RemovalPorts {
  readonly commands: Pick<HostCommands, 'startMonitor' | 'startOnHost'>;
}

/**
 * An entry has changed if it is stale, or differs from the clone. A file is large from a size of seven digits, and needs
 * a single name. `filefrag -s` first writes the file's changed pages.
 */
const describeScript = `
mkdir -p box
sorted() { sort -z -u -S 32M -T . "$@"; }
cut -z -d ' ' -f 5- .stale >changed
if [ -e .prepared ]; then sorted .shape | comm -z -13 .cloned - | cut -z -d ' ' -f 4- >>changed; fi
sorted -o box/changed changed
: >large
[ -e .prepared ] && [ "$(stat -f -c %T .)" = xfs ] && command -v filefrag >/dev/null || exit 0
large() { sed -z -n -E 's/^f [0-9]{7,} [^ ]+ //p' "$1" | sorted; }
large .cloned | comm -z -12 - box/changed >candidates
cut -z -d / -f 2- .links | sorted >linked
large .shape | comm -z -12 - candidates | comm -z -23 - linked >large
echo 0 >count
xargs -0 -r sh -euc 'volume=$1 clone=$2; shift 2; read -r count <count
  for path; do
    count=$((count + 1))
    filefrag -e -s -k /dev/stdin <"$volume/$path" >$count.file
    filefrag -e -s -k /dev/stdin <"$clone/$path" >$count.clone
  done; echo $count >count' sh "$1" "./$2" <large`;

/** The top directory is left out, because rsync would compare all its entries. */
const doubtfulScript = String.raw`
find "$1" -xdev -newerct "@$2" -printf '%P\0' >>changed
for list in changed patched; do sort -z -u -S 32M -T . -o $list $list; done
comm -z -23 changed patched >rest
sed -z -e '/^$/d' -e 's|^|./|' rest >doubtful`;

function runIn({ commands }: ChangePorts, work: string, script: string, args: readonly string[], signal: AbortSignal) {
  return outputOf(commands.startOnHost('sh', ['-euc', `cd "$0"; ${script}`, work, ...args]), { signal });
}

/** On the source, where nothing writes any more. `place` has the basis. Resolves with the directory to send. */
export async function describeChanges(ports: ChangePorts, place: CopyPlace, signal: AbortSignal): Promise<string> {
  const { commands, directories } = ports;
  const { name, source, workDirectory } = place;
  const box = join(workDirectory, 'box');
  await runIn(ports, workDirectory, ': >described', [], signal);
  await runScript(commands, 'listAll', place, { mode: 'paused', signal });
  await runIn(ports, workDirectory, describeScript, [source, name], signal);
  const paths = [source, workDirectory, box].map((path) => directories.own(path));
  await outputOf(commands.startMonitor(process.execPath, [program, 'pack', ...paths]), { signal });
  return box;
}

/** Rejects if a program that is no pod has written to the volume since `describeChanges`. */
export async function requireUnchanged(ports: ChangePorts, place: CopyPlace, signal: AbortSignal): Promise<void> {
  const script = 'find "$1/" -xdev -newercm described -print -quit';
  const path = await runIn(ports, place.workDirectory, script, [place.source], signal);
  if (path !== '') throw new Error(`${path} has changed after the pods had stopped`);
}

/** The changes on the target. Disposing of it removes them. */
export class MoveChanges implements AsyncDisposable {
  /** The directory that receives them. */
  readonly inbox: string;
  readonly #ports: ChangePorts;
  readonly #copy: string;
  readonly #name: string;
  readonly #work: string;
  readonly #sinceMs: number;
  readonly #signal: AbortSignal;

  private constructor(ports: ChangePorts, directory: string, sinceMs: number, signal: AbortSignal) {
    this.#ports = ports;
    this.#copy = ports.directories.persistentVolume(directory);
    this.#name = `.captures/changes/${directory}`;
    this.#work = ports.directories.persistentVolume(this.#name);
    this.inbox = join(this.#work, 'box');
    this.#sinceMs = sinceMs;
    this.#signal = signal;
  }

  /** The files of the copy that have not changed since `sinceMs` are equal to those of the basis. */
  static async open(ports: ChangePorts, directory: string, sinceMs: number, signal: AbortSignal): Promise<MoveChanges> {
    const changes = new MoveChanges(ports, directory, sinceMs, signal);
    await changes[Symbol.asyncDispose]();
    for (const path of [changes.#work, changes.inbox]) await makeDirectory(ports.directories.own(path), 0o700);
    return changes;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await removeVolumeData(this.#ports, this.#name, 'discarded');
  }

  async applyRanges(): Promise<void> {
    const { commands, directories } = this.#ports;
    const paths = [this.#copy, this.#work, this.inbox].map((path) => directories.own(path));
    const child = commands.startMonitor(process.execPath, [program, 'apply', ...paths, String(this.#sinceMs)]);
    await outputOf(child, { signal: this.#signal });
  }

  /** Lists the entries that have changed on either node and have not got their ranges. Resolves with the list's path. */
  async listDoubtful(): Promise<string> {
    const since = (this.#sinceMs / 1_000).toFixed(3);
    await runIn(this.#ports, this.#work, doubtfulScript, [this.#copy, since], this.#signal);
    return join(this.#work, 'doubtful');
  }
}
