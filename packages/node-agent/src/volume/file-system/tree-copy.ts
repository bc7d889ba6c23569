import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { formatBytes } from '@berth/api';
import { realWorld } from '@berth/world';
import type { HostCommands } from '../../host/host-commands.ts';
import { timestampMarginMs } from '../capture/capture-scripts.ts';
import { withMargin } from '../space/space-limits.ts';
import type { VolumePlace } from './file-system-record.ts';
import type { HostPlaces } from './host-places.ts';
import { outputOf } from './host-script.ts';
import { LoopFile } from './loop-file.ts';
import { requireWithoutLinks, rsyncTreeOptions } from './tree-commands.ts';

const program = fileURLToPath(new URL('./block-comparison-program.ts', import.meta.url));
/** The directory of the lists, in the target. */
const listsName = '.conversion';
/** Work in progress that its owner repeats or has given up, and the archive, whose clones would become full copies. */
const skipped = [listsName, '.archive', '.captures', '.ending-*', '.verify-*', 'lost+found'];

const confine = (path: string, access: 'ro' | 'rw'): string => `mount -n --bind ${path} ${path}
${requireWithoutLinks(path, 'a conversion', access)}`;

const confined = `
${confine('"$1"', 'ro')}
walk() { from=$1; shift; (cd "$from" && find . -xdev \\( ${skipped.map((name) => `-path './${name}'`).join(' -o ')} \\) -prune -o "$@"); }
`;

/** Prints the KiB of all files, their number, and the KiB of those that have changed in the last hour. */
const measureScript = String.raw`${confined}
{ walk "$1" -printf '%y %n %i %k 0\n' -type f -cmin -60 -printf 'r %n r%i %k 1\n' 2>/dev/null || true; } | awk '
  $1 != "d" && $2 > 1 && seen[$3]++ { next }
  $5 { recent += $4; next }
  { sum += $4; count++ }
  END { printf "%.0f %.0f %.0f\n", sum, count, recent }'`;

/**
 * Lists the files that are not known to be equal, by inode and change time, which a pod cannot set. It syncs first,
 * because a write through a memory map updates the time only if its page was clean.
 */
const listScript = String.raw`${confined}
[ "$3" = stopped ] || sync -f "$1"
mkdir -p -m 700 "$2"; cd "$2"
walk "$1" -type f -printf '%i %C@ %P\0' >all || [ "$3" != stopped ]
touch equal
for list in all equal; do sort -z -u -S 64M -T . -o $list $list; done
comm -z -23 all equal >stale
comm -z -12 all equal >kept; mv kept equal
: >missing; : >unchecked`;

const rsync = `${confined}
from=$1 to=$2; shift 2
${confine('"$to"', 'rw')}
copy() {
  rsync ${rsyncTreeOptions} --one-file-system --delete-during --force \\
    ${skipped.map((name) => `'--exclude=/${name}'`).join(' ')} "$@" "$from/" "$to/"
}`;
const progressOptions = '--info=progress2 --no-human-readable --outbuf=N';

/** Existing files are left to the block comparison. The codes 23 and 24 stand for files that have changed meanwhile. */
const runningScript = `${rsync}
copy ${progressOptions} --ignore-existing || { code=$?; [ $code = 23 ] || [ $code = 24 ] || exit $code; }
sync -f "$to"`;
const stoppedScript = `${rsync}\ncopy ${progressOptions} --size-only`;

/** Compares the names, attributes and links, and so also notices a writer that is no pod. */
const finalScript = `${rsync}
[ ! -s "$to/${listsName}/unchecked" ] || { echo 'files have changed after the pods had stopped' >&2; exit 1; }
rm -r "$to/${listsName}"
copy --dry-run --out-format='%i %n'
sync -f "$to"`;

export interface TreeSize {
  readonly bytes: number;
  readonly files: number;
  /** The size of the files that have changed in the last hour. */
  readonly recentBytes: number;
}

export interface PassContext {
  readonly signal: AbortSignal;
  progress(text: string): void;
}

/** The space that these files take in a new file system, with their inodes and the lists of the copy. */
export function neededBytesOf({ bytes, files }: TreeSize): number {
  return withMargin(bytes) + files * 1_024;
}

export async function measureTree({ paths, scripts }: HostPlaces, signal: AbortSignal): Promise<TreeSize> {
  const output = await scripts.runIsolated(measureScript, [paths.volumes], { signal });
  const [kibibytes = 0, files = 0, recent = 0] = output.split(' ').map(Number);
  return { bytes: kibibytes * 1_024, files, recentBytes: recent * 1_024 };
}

/** Copies `volumes` into another place, in passes. Every file is compared with its copy after its last change. */
export class TreeCopy {
  readonly #places: HostPlaces;
  readonly #commands: Pick<HostCommands, 'startMonitor'>;
  readonly #target: VolumePlace;
  /** The lists of an earlier agent may name files whose data a power loss has taken. */
  #hasLists = false;

  constructor(places: HostPlaces, commands: Pick<HostCommands, 'startMonitor'>, target: VolumePlace) {
    this.#places = places;
    this.#commands = commands;
    this.#target = target;
  }

  /** While pods write. What they change is left for the next pass. */
  async runningPass(context: PassContext): Promise<void> {
    const places = this.#places;
    const { paths, scripts } = places;
    const { signal } = context;
    const to = await places.openCopy(this.#target);
    if (!this.#hasLists) await scripts.run('rm -rf "$1"', join(to, listsName));
    this.#hasLists = true;
    const size = await measureTree(places, signal);
    if (this.#target.kind === 'LoopFile')
      await new LoopFile(places, to).maintain(({ inner }) => ({
        neededBytes: Math.max(0, neededBytesOf(size) - (inner.totalBytes - inner.freeBytes)),
      }));
    // The times of files come from the real clock.
    const settledMs = realWorld.clock.wallMs() - timestampMarginMs;
    await scripts.runIsolated(listScript, [paths.volumes, join(to, listsName), 'running'], { signal });
    await this.#compare('update', to, settledMs, context);
    await this.#rsync(runningScript, to, context, ` of ${formatBytes(size.bytes)}`);
    // After a new mount, the comparison reads the disk and not the cache.
    await places.closeCopy();
    await this.#compare('check', await places.openCopy(this.#target), settledMs, context);
  }

  /** While nothing writes. Afterwards, the target is an exact and durable copy. */
  async stoppedPass(context: PassContext): Promise<void> {
    const { paths, scripts } = this.#places;
    const { signal } = context;
    const to = await this.#places.openCopy(this.#target);
    await scripts.runIsolated(listScript, [paths.volumes, join(to, listsName), 'stopped'], { signal });
    await this.#compare('update', to, Number.POSITIVE_INFINITY, context);
    await this.#rsync(stoppedScript, to, context);
    await this.#compare('check', to, Number.POSITIVE_INFINITY, context);
    context.progress('comparing names and attributes');
    let difference: string | undefined;
    const onLine = (line: string): void => {
      // The lists were in the top directory.
      if (!/^\.d\.\.t\.+ \.\/$/.test(line)) difference ??= line.slice(line.indexOf(' ') + 1).trim();
    };
    await scripts.runIsolated(finalScript, [paths.volumes, to], { signal, onLine });
    if (difference !== undefined)
      throw new Error(
        `the copy of ${JSON.stringify(difference)} differs: stop the program that writes to ${paths.volumes}`,
      );
  }

  async #rsync(script: string, to: string, { progress, signal }: PassContext, total = ''): Promise<void> {
    progress('copying new files');
    const onLine = (line: string): void => {
      const bytes = /^\s*(\d+)\s+\d+%/.exec(line)?.[1];
      if (bytes !== undefined) progress(`copying new files: ${formatBytes(Number(bytes))}${total}`);
    };
    await this.#places.scripts.runIsolated(script, [this.#places.paths.volumes, to], { signal, onLine });
  }

  async #compare(mode: 'update' | 'check', to: string, settledMs: number, context: PassContext): Promise<void> {
    const { own, paths } = this.#places;
    const { progress, signal } = context;
    const lists = mode === 'update' ? ['stale', 'equal', 'missing'] : ['missing', 'equal', 'unchecked'];
    const files = [paths.volumes, to, ...lists.map((name) => join(to, listsName, name))].map(own);
    const title = mode === 'update' ? 'comparing changed files' : 'verifying the copy';
    progress(title);
    const child = this.#commands.startMonitor(process.execPath, [program, mode, ...files, String(settledMs)]);
    await outputOf(child, { signal, onLine: (bytes) => progress(`${title}: ${formatBytes(Number(bytes))}`) });
  }
}
