import { lstat, readdir, readlink } from 'node:fs/promises';
import { dirname, relative } from 'node:path';
import type { Pod } from '@berth/api';
import { isWithin } from '@berth/api';
import { type HostPathRules, hostMountsOf, isHostDirectory, type OmittedPath, outermostPaths } from '@berth/api/backup';
import type { HostSource } from '../volume/capture/host-view.ts';
import { isRestoreEntry } from '../volume/files/host-directory.ts';
import { ignoring, partsOf } from '../volume/files/open-path.ts';
import { type MountEntry, mountOf } from '../volume/mount-table.ts';
import type { PodDirectories } from '../volume/pod-directories.ts';

export interface HostSourcePorts {
  readonly directories: PodDirectories;
  readonly runningPods: () => readonly { readonly pod: Pod }[];
  readonly mounts: () => Promise<readonly MountEntry[]>;
}

interface Resolved {
  /** The path without symbolic links. It ends at `doubtfulLink` if that is its last part. */
  readonly real: string;
  /** The first link on the way that a pod can have made. */
  readonly doubtfulLink?: { readonly path: string; readonly target: string };
}

/** As many as the kernel follows. */
const linksMax = 40;
const pseudoFileSystem =
  /^(?:binfmt_misc|bpf|cgroup2?|configfs|debugfs|devpts|devtmpfs|efivarfs|fusectl|mqueue|nsfs|proc|pstore|securityfs|sysfs|tracefs)$/;

/** Finds out what a host path is on this node, for captures and restores. */
export class HostSources {
  readonly #ports: HostSourcePorts;
  readonly #rules: HostPathRules;

  constructor(ports: HostSourcePorts, rules: HostPathRules = { written: [], excluded: [], targets: [] }) {
    this.#ports = ports;
    this.#rules = rules;
  }

  /** Rejects with the reason if nothing of the path can be captured. The paths `beside` it are captured too. */
  async forCapture(
    path: string,
    { beside = [], mayBeMissing }: { readonly beside?: readonly string[]; readonly mayBeMissing?: boolean } = {},
  ): Promise<HostSource> {
    const { doubtfulLink, real } = await this.#resolve(path);
    if (doubtfulLink !== undefined) throw new Error(linkReason(doubtfulLink));
    const source = await this.#inspect(path, real);
    if (source.kind === 'missing' && mayBeMissing) return { ...source, kind: 'no data' };
    if (source.kind === 'missing') throw new Error('it is missing on the node. Restore it, or create it');
    const left = [...this.#rules.excluded, ...source.omitted.map((each) => each.path)];
    const inner = this.#rules.written.filter((each) => isBelow(path, each) && !left.some((own) => isWithin(own, each)));
    const linked: OmittedPath[] = [];
    for (const each of inner) {
      const { links, real: target } = await this.#walk(each);
      const link = links.find((own) => isWithin(real, own));
      if (link !== undefined && ![real, ...beside].some((own) => isWithin(own, target)))
        linked.push({ path: each, reason: linkReason({ path: link, target }) });
    }
    return { ...source, omitted: [...source.omitted, ...linked] };
  }

  /** A link in the place of the path itself is replaced, unless its owner has made it. */
  async forRestore(path: string): Promise<HostSource> {
    const { doubtfulLink, real } = await this.#resolve(path);
    if (doubtfulLink !== undefined && doubtfulLink.path !== real) throw new Error(linkReason(doubtfulLink));
    return await this.#inspect(path, real);
  }

  async #inspect(path: string, real: string): Promise<HostSource> {
    const { directories, mounts } = this.#ports;
    const { excluded, targets } = this.#rules;
    const [table, stats] = await Promise.all([mounts(), this.#stat(real)]);
    const isMountPoint = table.some(({ point }) => point === real);
    const plain = { path, real, isMountPoint, skipped: [], mountPoints: [], omitted: [] };
    if (stats === undefined) return { ...plain, kind: 'missing' };
    const isSpecial = !stats.isFile() && !stats.isDirectory() && !stats.isSymbolicLink();
    if (isSpecial || pseudoFileSystem.test(mountOf(table, real)?.type ?? '')) return { ...plain, kind: 'no data' };
    if (real === '/' || isWithin(real, directories.persistent) || isWithin(directories.persistent, real))
      throw new Error(`it overlaps the volumes in ${directories.persistent}. Mount only the directories with data`);
    const target = targets.find((each) => isWithin(each, path) || isWithin(each, real));
    if (target !== undefined) throw new Error(`it is in the backup target ${target}`);
    if (!stats.isDirectory()) return { ...plain, kind: 'file' };
    const own = isMountPoint ? (await readdir(directories.own(real))).filter(isRestoreEntry) : [];
    const chosen = [...excluded, ...targets].flatMap((each) =>
      [path, real].flatMap((root) => (isBelow(root, each) ? relative(root, each) : [])),
    );
    const left = [...own, ...chosen];
    const mountPoints = outermostPaths(
      table.flatMap(({ point }) => (isBelow(real, point) ? relative(real, point) : [])),
    );
    const omitted = mountPoints
      .filter((each) => !left.some((other) => isWithin(other, each)))
      .filter((each) => !pseudoFileSystem.test(mountOf(table, `${real}/${each}`)?.type ?? ''))
      .map((each) => ({
        path: `${path}/${each}`,
        reason: `it is a file system of its own inside ${path}. Mount it outside that directory, and give the service its new path`,
      }));
    return { ...plain, kind: 'directory', skipped: outermostPaths(left), mountPoints, omitted };
  }

  /** A link is its owner's if no pod can write to the directory that has it. */
  async #resolve(path: string): Promise<Resolved> {
    if (!isHostDirectory(path)) throw new Error(`expected a host path, found ${JSON.stringify(path)}`);
    const { links, real } = await this.#walk(path);
    if (links.length === 0) return { real };
    if (links.length === linksMax) throw new Error('it leads through too many links');
    const { directories, runningPods } = this.#ports;
    const running = runningPods()
      .flatMap(({ pod }) => hostMountsOf(pod.spec))
      .flatMap((mount) => (mount.isWritten ? mount.path : []));
    const written = new Set([directories.persistent, ...this.#rules.written, ...running]);
    const writable = await Promise.all([...written].map((each) => this.#walk(each)));
    const doubtful = links.find((link) => writable.some((each) => isWithin(each.real, link)));
    if (doubtful === undefined) return { real };
    const isLast = (await this.#walk(path, doubtful)).real === doubtful;
    return { real: isLast ? doubtful : real, doubtfulLink: { path: doubtful, target: real } };
  }

  /** The kernel would resolve an absolute link in the agent's container. `links` are where the followed links are. */
  async #walk(path: string, unfollowed?: string): Promise<{ readonly real: string; readonly links: string[] }> {
    const [parts, links]: [string[], string[]] = [partsOf(path), []];
    let real = '/';
    for (let part = parts.shift(); part !== undefined; part = parts.shift()) {
      const next = part === '..' ? dirname(real) : `${real === '/' ? '' : real}/${part}`;
      const isFollowed = next !== unfollowed && links.length < linksMax;
      const target = isFollowed
        ? await readlink(this.#ports.directories.own(next)).catch(ignoring('EINVAL', 'ELOOP', 'ENOENT', 'ENOTDIR'))
        : undefined;
      if (target === undefined) real = next;
      else {
        links.push(next);
        if (target.startsWith('/')) real = '/';
        parts.unshift(...partsOf(target));
      }
    }
    return { real, links };
  }

  #stat(real: string) {
    return lstat(this.#ports.directories.own(real)).catch(ignoring('ENOENT', 'ENOTDIR'));
  }
}

function isBelow(directory: string, path: string): boolean {
  return path !== directory && isWithin(directory, path);
}

function linkReason({ path, target }: Readonly<Record<'path' | 'target', string>>): string {
  return `${path} is a symbolic link in a directory that a container can write to, so Berth does not follow it. If it is yours, mount ${target} instead`;
}
