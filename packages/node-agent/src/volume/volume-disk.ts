import { join } from 'node:path';
import { checkDnsSubdomain, type DirectoryRole, missingDirectoriesText } from '@berth/api';
import { isSnapshotDirectory } from '@berth/api/volume-copy';
import type { agentV1 } from '@berth/wire';
import type { Timers } from '@berth/world';
import { boundedCall } from '../concurrency/bounded-call.ts';
import { messageOf } from '../engine/engine-error.ts';
import type { NodeProblem, NodeProblems } from '../node/node-status.ts';
import { someOf } from '../node/node-watch.ts';
import { VolumeGate } from './file-system/volume-gate.ts';
import { ensureFile, listNames, readText, removeFile, writeInPlace } from './files/agent-files.ts';
import type { PodDirectories } from './pod-directories.ts';
import { replacedMsOf } from './records/data-removal.ts';

/** In `volumes`. No volume has a name that begins with a dot. */
export const markerName = '.berth-volumes';
const claimsName = '.claims';

type Claim = Pick<agentV1.NodeVolume, 'claimName' | 'claimNamespace'>;

/** What the owner of the file system knows beyond its files. */
interface FileSystemState {
  /** Why no pod may use what is at `volumes`. */
  readonly obstacle?: string | undefined;
  readonly oldDataProblem?: NodeProblem | undefined;
}

interface DiskState {
  /** Why no volume may be created, opened or removed; undefined when the disk is there. */
  readonly problem?: NodeProblem;
  readonly directories: readonly string[];
  readonly snapshots?: readonly string[];
}

/**
 * The disk that holds the directories of persistent volumes. While it is not mounted, `volumes` is an empty directory on
 * another disk. To tell the two apart, the disk gets a marker file with its first volume, and a second file outside of
 * it records that the marker exists.
 */
export class VolumeDisk {
  readonly #directories: PodDirectories;
  readonly #state: () => Promise<DiskState | undefined>;
  /** The volumes of this node; undefined until a server has listed them, which earlier versions do not do. */
  #volumes: readonly agentV1.NodeVolume[] | undefined;
  #roles: ReadonlyMap<string, DirectoryRole> = new Map();
  /** What was written to the claim files, by directory. */
  readonly #claimTexts = new Map<string, string>();

  readonly #fileSystem: FileSystemState;
  readonly #calls = new VolumeGate();
  #problems: NodeProblems = {};

  constructor(directories: PodDirectories, timers: Timers, fileSystem: FileSystemState = {}) {
    this.#fileSystem = fileSystem;
    this.#directories = directories;
    this.#state = boundedCall(timers, () => this.#inspect());
  }

  get volumes(): readonly agentV1.NodeVolume[] | undefined {
    return this.#volumes;
  }

  learn({ volumes }: agentV1.NodeVolumes): void {
    this.#volumes = volumes;
  }

  learnRoles(roles: ReadonlyMap<string, DirectoryRole>): void {
    this.#roles = roles;
  }

  /** Rejects, with what to do, unless the disk is there. */
  async require(): Promise<void> {
    const { problem } = await this.#currentState();
    if (problem !== undefined) throw new Error(problem.message);
  }

  /** The directories of volumes and copies. Empty while the disk cannot be used. */
  async list({ includesSnapshots = false }: { readonly includesSnapshots?: boolean } = {}): Promise<readonly string[]> {
    const { directories, problem, snapshots = [] } = await this.#currentState();
    return problem === undefined ? [...directories, ...(includesSnapshots ? snapshots : [])] : [];
  }

  /** Marks the disk. Call `require` first. */
  async mark(): Promise<void> {
    // In this order: the record without the marker would mean that the disk is missing.
    await ensureFile(this.#own(markerName), 0o600);
    await ensureFile(this.#directories.own(this.#directories.volumesRecord), 0o600);
  }

  /** A conversion needs the marker, because `volumes` is empty for a moment. Rejects unless the disk is there. */
  async prepareSwitch(): Promise<void> {
    await this.require();
    await this.mark();
  }

  /** Until the result is disposed of, `require` and `list` wait, and the problems stay as they are. */
  pause(): Disposable {
    return this.#calls.close();
  }

  /** Writes the claim's namespace and name beside a directory, so that its data can be identified without the cluster. */
  async recordClaim(directory: string, { claimName, claimNamespace }: Claim): Promise<void> {
    const text = `${claimNamespace}/${claimName}\n`;
    if (claimName === '' || this.#claimTexts.get(directory) === text) return;
    await writeInPlace(this.#own(claimsName, directory), Buffer.from(text), 0o600);
    this.#claimTexts.set(directory, text);
  }

  async forgetClaim(directory: string): Promise<void> {
    this.#claimTexts.delete(directory);
    await removeFile(this.#own(claimsName, directory));
  }

  /** Never rejects. */
  async problems(): Promise<NodeProblems> {
    if (!this.#calls.isClosed) this.#problems = await this.#findProblems();
    return this.#problems;
  }

  async #findProblems(): Promise<NodeProblems> {
    // Read before the directories: a volume is listed as made only after its directory exists.
    const listed = this.#volumes;
    const { directories, problem } = await this.#currentState();
    if (problem !== undefined || listed === undefined) return { VolumesUnavailable: problem };
    const present = listed.filter(({ folder, removing }) => !removing && directories.includes(folder));
    for (const volume of present) await this.recordClaim(volume.folder, volume).catch(() => undefined);
    const known = new Set([...listed, ...(this.#volumes ?? [])].map(({ folder }) => folder));
    const missing = listed.filter(({ folder, made, removing }) => made && !removing && !directories.includes(folder));
    return {
      VolumesUnavailable: this.#missingProblem(missing),
      OrphanedVolumes:
        (await this.#orphanProblem(directories.filter((name) => !known.has(name)))) ?? this.#fileSystem.oldDataProblem,
    };
  }

  async #currentState(): Promise<DiskState> {
    const unreadable = (why: string): DiskState => {
      const message = `${this.#directories.persistent} cannot be used: ${why}. Check its disk`;
      return { problem: { reason: 'DiskError', message }, directories: [] };
    };
    const state = await this.#calls.use(async () => {
      const { obstacle } = this.#fileSystem;
      if (obstacle !== undefined) return unreadable(obstacle);
      return await this.#state().catch((error: unknown) => unreadable(messageOf(error)));
    });
    return state ?? unreadable('its file system is not responding');
  }

  async #inspect(): Promise<DiskState> {
    const isRecorded = (await readText(this.#directories.own(this.#directories.volumesRecord))) !== undefined;
    const names = await listNames(this.#own());
    const directories = names.filter((name) => checkDnsSubdomain(name) === undefined);
    const snapshots = names.filter(isSnapshotDirectory);
    // Without a marker, the directories that an earlier version has made show that this is the right disk.
    if (names.includes(markerName) || (!isRecorded && directories.length > 0)) {
      // A full disk must still allow volumes to be opened and removed.
      if (!isRecorded) await this.mark().catch(() => undefined);
      return { directories, snapshots };
    }
    if (!isRecorded && this.#volumes?.some(({ made }) => made) !== true) return { directories, snapshots };
    const marker = join(this.#directories.persistent, markerName);
    const message = `${marker} is missing, so the disk of the volumes is probably not mounted. Mount it. If its data is permanently lost, create that file to continue with the present disk`;
    return { problem: { reason: 'DiskNotMounted', message }, directories };
  }

  #missingProblem(missing: readonly agentV1.NodeVolume[]): NodeProblem | undefined {
    if (missing.length === 0) return undefined;
    const names = missing.map((each) => ({
      directory: each.folder,
      claim: `${each.claimNamespace}/${each.claimName}`,
    }));
    const message = `${this.#directories.persistent} ${missingDirectoriesText(names)} If "berth volume list" shows no orphaned directory with their data, restore them from a backup, or delete the claims`;
    return { reason: 'DirectoryMissing', message, directories: missing.map(({ folder }) => folder) };
  }

  async #orphanProblem(orphans: readonly string[]): Promise<NodeProblem | undefined> {
    const names: string[] = [];
    for (const name of orphans) {
      const role = this.#roles.get(name);
      if (role?.kind === 'former' && role.isHeld) continue;
      // Replaced and deleted data expires by itself.
      if ((await replacedMsOf(this.#directories, name)) !== undefined) continue;
      const claim = (await readText(this.#own(claimsName, name)).catch(() => undefined))?.trim() ?? '';
      names.push(claim === '' ? name : `${name} (claim ${claim})`);
    }
    if (names.length === 0) return undefined;
    const message = `${this.#directories.persistent} has directories without a PersistentVolume: ${someOf(names)}. They may have the latest data of a claim, or belong to another claim with its name: run "berth volume list", then adopt them with "berth volume adopt", or check their content before you delete them with "berth volume erase". After the failover of a stack, "berth stack open STACK --set-aside" opens them`;
    return { reason: 'DirectoryWithoutVolume', message };
  }

  #own(...names: readonly string[]): string {
    return this.#directories.own(join(this.#directories.persistent, ...names));
  }
}
