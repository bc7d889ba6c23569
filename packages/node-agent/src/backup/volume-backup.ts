import { text } from 'node:stream/consumers';
import { isWithin, ownVolume, type Pod, podClaims } from '@berth/api';
import {
  backupHooksOf,
  backupPauseSecondsOf,
  type HostDirectoryCopy,
  type OmittedPath,
  savedHostDirectory,
  targetLocation,
} from '@berth/api/backup';
import { fittingServers, type SavedLogBase, savedServersLengthMax } from '@berth/api/databases';
import { type CopiedVolume, type Repository, ResticError, type VolumeTask } from '@berth/restic';
import { messageOf } from '@berth/world';
import type { DataArchive } from '../archive/data-archive.ts';
import type { HostCommands } from '../host/host-commands.ts';
import { hostOutput } from '../host/host-output.ts';
import { timestampMarginMs } from '../volume/capture/capture-scripts.ts';
import { type HostSource, hostView, usesHostSource } from '../volume/capture/host-view.ts';
import { capturablePath, type VolumeCaptures } from '../volume/capture/volume-captures.ts';
import { withMargin } from '../volume/space/space-limits.ts';
import type { VolumeSpace } from '../volume/space/volume-space.ts';
import { type HostSourcePorts, HostSources } from './host-sources.ts';
import { beginServerRecords, type ServerRecord, type ServerRecordPorts } from './server-records.ts';

export interface VolumeBackupPorts extends HostSourcePorts {
  readonly captures: Pick<VolumeCaptures, 'take'>;
  readonly space: Pick<VolumeSpace, 'usableBytes'>;
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  readonly isOnOtherDisk?: (target: string, path: string) => Promise<boolean>;
  readonly servers?: ServerRecordPorts;
  readonly archive?: Pick<DataArchive, 'beginBackup'>;
}

type BackupTask = Extract<VolumeTask, { readonly kind: 'backup' }>;

interface BackupContext {
  readonly signal: AbortSignal;
  readonly progress: (text: string) => void;
  readonly repository: (signal: AbortSignal) => Repository;
}

interface Upload {
  readonly signal: AbortSignal;
  /** Where the capture has a volume's directory or a host path. Undefined for one that is read itself. */
  readonly copyOf: (name: string) => string | undefined;
  readonly isUrgent: boolean;
}

/** The backup of one group of claims. A host path that fails is named in the result, and the rest is saved. */
export class VolumeBackup {
  readonly #ports: VolumeBackupPorts;
  readonly #task: BackupTask;
  readonly #context: BackupContext;
  readonly #sources: HostSource[] = [];
  readonly #omitted: OmittedPath[] = [];

  constructor(ports: VolumeBackupPorts, task: BackupTask, context: BackupContext) {
    this.#ports = ports;
    this.#task = task;
    this.#context = context;
  }

  /** `otherCaptures` resolves when the backups of the namespace to other targets have removed their captures. */
  async run(otherCaptures: Promise<unknown> | undefined): Promise<readonly CopiedVolume[]> {
    const { archive, captures, runningPods, servers } = this.#ports;
    const { namespace, volumes } = this.#task;
    const { progress, repository, signal } = this.#context;
    await this.#inspect();
    const isUser = (pod: Pod): boolean => this.#sources.some((source) => usesHostSource(pod, namespace, source));
    const claims = volumes.map(({ claim }) => claim);
    const users = runningPods()
      .map(({ pod }) => pod)
      .filter((pod) => usesClaim(pod, namespace, claims) || isUser(pod));
    // A post hook may delete a dump, so the direct reader has to upload it first.
    const hasPostHook = users.flatMap(backupHooksOf).some(({ post }) => post !== undefined);
    const oversized = hasPostHook ? [] : await this.#oversized();
    const sources = this.#sources.filter((each) => !oversized.includes(each));
    const endRecords = servers && (await beginServerRecords(servers, { pods: users, claims, sources: this.#sources }));
    const endMarks = archive?.beginBackup(namespace, [...claims, ...sources.map(({ path }) => path)]);
    let direct: readonly CopiedVolume[] | undefined;
    await using capture = await captures.take({
      ...{ progress, signal, otherCaptures, hooks: true },
      directories: volumes.map(({ directory }) => directory),
      host: { sources, isUser },
      pauseSeconds: backupPauseSecondsOf(users),
      directReader: {
        prepare: () => repository(signal).untilWritable(progress),
        read: async (due) => {
          direct = await this.#upload({ signal: due, copyOf: () => undefined, isUrgent: true });
        },
      },
    });
    const { consistency, method, pauseWarning, takenAtMs } = capture;
    const marks = consistency.isConsistent ? await endMarks?.() : undefined;
    const copyOf = (name: string) =>
      method === 'Live' || oversized.some(({ path }) => path === name) ? undefined : capture.pathOf(name);
    // The second listing must follow the last read of the servers' own files.
    const early = method !== 'Live' && oversized.length === 0 ? endRecords?.() : undefined;
    const uploaded = direct ?? (await this.#upload({ signal, copyOf, isUrgent: false }));
    const records = await (early ?? endRecords?.());
    const copies = records === undefined ? uploaded : uploaded.map((copy) => withServers(copy, records, marks?.bases));
    if (this.#task.target !== undefined) await marks?.stored(this.#task.target);
    const changed = await this.#firstChanged(oversized, takenAtMs);
    progress('removing the temporary copy on the node');
    return copies.map((copy) => {
      if (!consistency.isConsistent) return { ...copy, isConsistent: false, inconsistency: consistency.reason };
      if (changed === undefined) return { ...copy, isConsistent: true, ...(pauseWarning && { pauseWarning }) };
      const inconsistency = `files in ${changed.path} changed while they were read, because the disk of the volumes has no space for a local copy of them: free some space there, or exclude that path`;
      return { ...copy, isConsistent: false, inconsistency };
    });
  }

  async #inspect(): Promise<void> {
    const { hostRules, volumes } = this.#task;
    const sources = new HostSources(this.#ports, hostRules);
    for (const path of new Set(volumes.flatMap(({ hostPaths = [] }) => hostPaths)))
      try {
        const source = await sources.forCapture(path);
        if (source.kind !== 'no data') this.#sources.push(source);
        this.#omitted.push(...source.omitted);
      } catch (error) {
        this.#omitted.push({ path, reason: messageOf(error) });
      }
  }

  async #disksOf(directory: string): Promise<Pick<CopiedVolume, 'onOtherDisk'>> {
    const { directories, isOnOtherDisk } = this.#ports;
    const { url } = this.#task.repository;
    if (targetLocation(url)?.kind !== 'directory') return {};
    const onOtherDisk: string[] = [];
    for (const { path, real } of [{ path: ownVolume, real: capturablePath(directories, directory) }, ...this.#sources])
      if (await isOnOtherDisk?.(url, real)) onOtherDisk.push(path);
    return { onOtherDisk };
  }

  /** The directories without room for a copy. They are read themselves, so that the other data is still captured. */
  async #oversized(): Promise<readonly HostSource[]> {
    const sizes = new Map<HostSource, number>();
    for (const source of this.#sources.filter(({ kind }) => kind === 'directory'))
      sizes.set(source, 1024 * Number(await this.#find(source, sizeActions)));
    let usableBytes = sizes.size === 0 ? 0 : await this.#ports.space.usableBytes();
    return [...sizes]
      .toSorted(([, a], [, b]) => a - b)
      .flatMap(([source, bytes]) => {
        usableBytes -= withMargin(bytes);
        return usableBytes < 0 ? source : [];
      });
  }

  /** Files that have not changed since the capture belong to its instant. */
  async #firstChanged(sources: readonly HostSource[], sinceMs: number): Promise<HostSource | undefined> {
    const actions = `-newerct @${Math.floor((sinceMs - timestampMarginMs) / 1_000)} -print -quit`;
    for (const source of sources) if ((await this.#find(source, actions)) !== '') return source;
    return undefined;
  }

  #find({ real, skipped }: HostSource, actions: string): Promise<string> {
    const pruned = skipped.flatMap((each) => ['-path', `${real}/${each}`.replace(/[*?[\\]/g, '\\$&'), '-prune', '-o']);
    const command = ['sh', '-c', `nice find "$@" ${actions}`, 'sh', real, '-xdev', '-ignore_readdir_race', ...pruned];
    return text(hostOutput(this.#ports.commands, command, this.#context.signal));
  }

  async #upload({ copyOf, isUrgent, signal }: Upload): Promise<readonly CopiedVolume[]> {
    const { tags, volumes } = this.#task;
    const { progress } = this.#context;
    const repository = this.#context.repository(signal);
    const options = { isUntrusted: true, isUrgent, onProgress: progress } as const;
    const hostCopies: HostDirectoryCopy[] = [];
    for (const source of this.#sources) {
      const { kind, path } = source;
      progress(`copying ${path}`);
      try {
        const { bytes, files, snapshot } = await repository.backup(copyOf(path) ?? source.real, {
          ...options,
          // restic splits a tag at each comma.
          tags: [...tags, `path=${path.replaceAll(',', '%2C')}`],
          ...(copyOf(path) === undefined && { view: { name: savedHostDirectory, script: hostView(source) } }),
        });
        hostCopies.push({ path, snapshot, bytes, files, ...(kind === 'file' && { isFile: true }) });
      } catch (error) {
        // The other failures are those of the target.
        if (!(error instanceof ResticError) || error.failure !== 'other') throw error;
        this.#omitted.push({ path, reason: error.message });
      }
    }
    const copied: CopiedVolume[] = [];
    for (const { claim, directory, hostPaths, refused = [] } of volumes) {
      progress('copying');
      const from = copyOf(directory) ?? capturablePath(this.#ports.directories, directory);
      const copy = await repository.backup(from, { tags: [...tags, `claim=${claim}`], ...options });
      const isOwn = ({ path }: { readonly path: string }) => hostPaths?.some((each) => isWithin(each, path));
      const host = hostPaths && {
        hostDirectories: hostCopies.filter(isOwn),
        omittedPaths: [...refused, ...this.#omitted.filter(isOwn)],
      };
      copied.push({ ...copy, claim, directory, ...host, ...(await this.#disksOf(directory)) });
    }
    return copied;
  }
}

function withServers(
  copy: CopiedVolume,
  records: readonly ServerRecord[],
  bases: readonly SavedLogBase[] = [],
): CopiedVolume {
  const own = records
    .filter(
      ({ claim, hostPath }) => claim === copy.claim || copy.hostDirectories?.some(({ path }) => path === hostPath),
    )
    .map(({ claim, ...server }) => {
      const log = bases.find(
        ({ history }) => history.part === (claim ?? server.hostPath) && history.path === server.path,
      );
      return { ...server, ...(log && { log }) };
    });
  const servers = fittingServers(own, savedServersLengthMax);
  return servers === undefined ? copy : { ...copy, servers };
}

/** Prints KiB. */
const sizeActions = String.raw`-printf '%k\n' | awk '{ sum += $1 } END { printf "%.0f\n", sum }'`;

export function usesClaim(pod: Pod, namespace: string, claims: readonly string[]): boolean {
  return pod.metadata.namespace === namespace && podClaims(pod).some(({ name }) => claims.includes(name));
}
