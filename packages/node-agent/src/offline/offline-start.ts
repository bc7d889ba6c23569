import { formatTime, type Pod } from '@berth/api';
import { messageOf } from '@berth/world';
import { configHash } from '../pod-model/config-hash.ts';
import type { PreviousRuns } from '../pod-model/pod-ports.ts';
import type { CheckpointStore } from '../session/checkpoint.ts';
import type { NodeAssignment } from '../session/node-assignment.ts';
import type { ReportQueue } from '../session/report-queue.ts';
import type { DatedToken, LastTokens } from '../volume/token-manager.ts';
import { ageMs, decodeGeneration, type Generation } from './generation.ts';
import { SavedState, type SavedStateOptions } from './saved-state.ts';
import { decideStart, type Omission, omissions, staysOnLostNode } from './start-decision.ts';

/** After a boot, the agent waits this long for a server with a quorum before it starts from the disk. */
export const offlineWaitMs = 30_000;

export interface OfflineStartOptions extends SavedStateOptions {
  /** The checkpoint on tmpfs. */
  readonly checkpoint: CheckpointStore;
}

/** A start from the disk. It is kept in the checkpoint until a server is reached. */
export interface OfflineRun {
  readonly startedMs: number;
  readonly contactMs: number;
  readonly startedPods: number;
  readonly omitted: readonly {
    readonly uid: string;
    readonly namespace: string;
    readonly name: string;
    readonly reason: Omission;
  }[];
}

const runKey = 'run';

/** Starts the pods of a node that boots without a server, and gives them what they had before. */
export class OfflineStart implements PreviousRuns, LastTokens, AsyncDisposable {
  readonly saved: SavedState;
  readonly #options: OfflineStartOptions;
  #run: OfflineRun | undefined;

  private constructor(options: OfflineStartOptions, found: Generation | undefined, run: OfflineRun | undefined) {
    this.#options = options;
    this.#run = run;
    this.saved = new SavedState(options, found);
  }

  /** A generation that cannot be used is erased, so that it cannot return later. Rejects if that fails. */
  static async open(options: OfflineStartOptions): Promise<OfflineStart> {
    const { checkpoint, disk, log } = options;
    const found = await readGeneration(options).catch(async (error: unknown) => {
      log.warn({ error: messageOf(error) }, 'the saved state for an offline start cannot be used, and is erased');
      await disk.erase();
      return undefined;
    });
    const [stored] = await checkpoint.load('offline');
    const run = stored && (JSON.parse(Buffer.from(stored.bytes).toString()) as OfflineRun);
    if (run !== undefined) log.warn({ since: formatTime(run.startedMs) }, 'this node still runs from its saved state');
    return new OfflineStart(options, found, run);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.saved[Symbol.asyncDispose]();
  }

  /** Undefined unless the node runs from the disk. */
  get run(): OfflineRun | undefined {
    return this.#run;
  }

  get isOffline(): boolean {
    return this.#run !== undefined;
  }

  /** Call when no server has been reached for `offlineWaitMs`. Does nothing unless the machine has booted since. */
  async start(assignment: Pick<NodeAssignment, 'restoreFrom' | 'wasSynced'>): Promise<void> {
    const { checkpoint, durationMs, log, world } = this.#options;
    if ((await checkpoint.load('node')).length > 0 || assignment.wasSynced) return;
    const { generation } = this.saved;
    if (generation === undefined) return log.warn({}, 'no offline start: the disk has no saved state');
    const { contactMs, entries } = generation;
    const lastContact = formatTime(contactMs);
    if (ageMs(generation, world.clock.wallMs()) > durationMs)
      return log.warn({ lastContact }, 'no offline start: the last contact is longer ago than --offline-start allows');
    const decisions = decideStart(generation);
    const omitted = [...decisions].flatMap(([uid, { omission: reason, pod }]) => {
      const { name = '', namespace = '' } = pod.metadata;
      return reason === undefined ? [] : [{ uid, namespace, name, reason }];
    });
    const startedPods = decisions.size - omitted.length;
    this.#run = { startedMs: world.clock.wallMs(), contactMs, startedPods, omitted };
    checkpoint.put('offline', runKey, Buffer.from(JSON.stringify(this.#run)));
    log.warn({ lastContact, pods: startedPods }, 'no server with a quorum can be reached: starting from the disk');
    for (const { name, namespace, reason } of omitted)
      log.warn({ pod: `${namespace}/${name}`, reason }, `the offline start leaves out a pod: ${omissions[reason]}`);
    await assignment.restoreFrom(
      entries.filter(({ key, kind }) => kind !== 'pods' || decisions.get(key)?.omission === undefined),
    );
  }

  /** Call when a server with a quorum has sent the full state. Returns whether the node ran from the disk until now. */
  end(reports: Pick<ReportQueue, 'event'>): boolean {
    const run = this.#run;
    if (run === undefined) return false;
    const { checkpoint, log } = this.#options;
    this.#run = undefined;
    checkpoint.delete('offline', runKey);
    log.info({}, 'a server was reached: this node no longer runs from its saved state');
    const event = { namespace: '', podName: '', podUid: '', fieldPath: '', type: 'Warning' };
    const when = `without a server at ${formatTime(run.startedMs)}`;
    const message = `The node started ${when}, from its state of ${formatTime(run.contactMs)}. Pods started: ${run.startedPods}. Pods left out: ${run.omitted.length}.`;
    reports.event({ ...event, reason: 'OfflineStart', message });
    for (const { name: podName, namespace, reason, uid: podUid } of run.omitted) {
      const why = `The node started ${when} and left out this pod, because ${omissions[reason]}.`;
      reports.event({ ...event, namespace, podName, podUid, reason: 'OfflineStartOmitted', message: why });
    }
    return true;
  }

  addressOf(uid: string): string | undefined {
    return this.saved.pods.get(uid)?.address;
  }

  addresses(): readonly string[] {
    return [...this.saved.pods.values()].flatMap(({ address }) => address ?? []);
  }

  imageOf(uid: string, container: Parameters<PreviousRuns['imageOf']>[1]): string | undefined {
    const last = this.saved.pods.get(uid)?.images?.[container.name];
    return this.isOffline && last?.hash === configHash(container) ? last.id : undefined;
  }

  startsAfterBoot(pod: Pod): boolean {
    const { generation } = this.saved;
    const decision = generation && decideStart(generation).get(pod.metadata.uid ?? '');
    if (decision === undefined || decision.omission !== undefined) return false;
    return staysOnLostNode(pod) || !this.#options.hasContact();
  }

  lastToken(podUid: string, key: string): DatedToken | undefined {
    return this.isOffline ? this.saved.pods.get(podUid)?.tokens?.[key] : undefined;
  }

  tokenIssued(podUid: string, key: string, token: DatedToken): void {
    this.saved.update(podUid, { tokens: { ...this.saved.pods.get(podUid)?.tokens, [key]: token } });
  }
}

async function readGeneration({ disk, scope }: OfflineStartOptions): Promise<Generation | undefined> {
  const bytes = await disk.read();
  const found = bytes && decodeGeneration(bytes);
  if (found !== undefined && (found.clusterId !== scope.clusterId || found.nodeName !== scope.nodeName))
    throw new Error(`it belongs to node ${found.nodeName} of cluster ${found.clusterId}`);
  return found;
}
