import { isDeepStrictEqual } from 'node:util';
import { isFinalPhase, type PodStatus, poolAddressSection } from '@berth/api';
import { proxySection, publicDnsSection } from '@berth/api/ingress';
import { policySection } from '@berth/api/network-policy';
import { overlaySection } from '@berth/api/overlay';
import type { agentV1 } from '@berth/wire';
import { onSharedTick, type World } from '@berth/world';
import type { Log } from '../logging/log.ts';
import type { NodeScope } from '../pod-model/container-identity.ts';
import { isMember, type ObservedContainer } from '../pod-model/observed-container.ts';
import type { CheckpointKind, CheckpointStore, StoredEntry } from '../session/checkpoint.ts';
import type { StatusGate } from '../session/report-queue.ts';
import type { Generation, PodRecord } from './generation.ts';
import type { GenerationDisk } from './generation-file.ts';
import { GenerationWriter } from './generation-writer.ts';
import { decideStart } from './start-decision.ts';

/** Shorter than `addressHoldMs`, so that no other pod has an address that the saved Services and policies still list. */
export const offlineSaveIntervalMs = 20_000;
/** The time of the last contact is saved this often, or 20 times within the duration if that is more often. */
const contactIntervalMs = 3_600_000;

/** Only sections that describe a state reach the disk. Tasks must never be repeated after a boot. */
const savedSections: ReadonlySet<string> = new Set(
  [policySection, overlaySection, poolAddressSection, proxySection, publicDnsSection].map(({ name }) => name),
);

export interface SavedStateOptions {
  readonly disk: GenerationDisk;
  readonly scope: NodeScope;
  /** The value of `--offline-start`. */
  readonly durationMs: number;
  /** Whether the agent has a session with a server that reaches the leader. */
  readonly hasContact: () => boolean;
  /** Called when statuses that were held may be sent. */
  readonly onSaved: () => void;
  readonly world: Pick<World, 'clock' | 'timers'>;
  readonly log: Log;
}

/**
 * Keeps the node's state on the disk. The servers learn of the end of a pod, or of its new address, only after the disk
 * has. So a boot from the disk does nothing that the pods of a node that is cut off could not do.
 */
export class SavedState implements StatusGate, AsyncDisposable {
  readonly #options: SavedStateOptions;
  readonly #writer: GenerationWriter;
  readonly #ticking: Disposable;
  readonly #entries: Map<string, StoredEntry>;
  readonly #pods: Map<string, PodRecord>;
  #age: Pick<Generation, 'contactMs' | 'offlineMs'>;
  #unsavedMs = 0;
  /** Until a server has sent the full state, the entries are those of the disk. */
  #isSynced = false;

  constructor(options: SavedStateOptions, found: Generation | undefined) {
    this.#options = options;
    this.#entries = new Map(found?.entries.map((entry) => [`${entry.kind} ${entry.key}`, entry]));
    this.#pods = new Map(found?.pods);
    this.#age = { contactMs: found?.contactMs ?? 0, offlineMs: found?.offlineMs ?? 0 };
    this.#writer = new GenerationWriter({ ...options, found, current: () => this.generation });
    this.#ticking = onSharedTick(options.world.timers, offlineSaveIntervalMs, () => this.#tick());
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ticking[Symbol.dispose]();
    await this.#writer[Symbol.asyncDispose]();
  }

  /** Undefined while no server has described the node. */
  get generation(): Generation | undefined {
    const entries = [...this.#entries.values()];
    if (!entries.some(({ kind }) => kind === 'node')) return undefined;
    const pods = new Map([...this.#pods].filter(([uid]) => this.#entries.has(`pods ${uid}`)));
    return { ...this.#options.scope, ...this.#age, entries, pods };
  }

  get pods(): ReadonlyMap<string, PodRecord> {
    return this.#pods;
  }

  /** A checkpoint that also passes its changes to the disk. */
  following(checkpoint: CheckpointStore): CheckpointStore {
    return {
      put: (kind, key, bytes) => {
        this.#set(kind, key, bytes);
        checkpoint.put(kind, key, bytes);
      },
      delete: (kind, key) => {
        this.#set(kind, key, undefined);
        checkpoint.delete(kind, key);
      },
      load: (kind) => checkpoint.load(kind),
      retainOnly: (kind, keys) => checkpoint.retainOnly(kind, keys),
      idle: () => checkpoint.idle(),
    };
  }

  /** Call immediately before the full state of a session is applied. */
  replace(): void {
    this.#entries.clear();
    this.#age = { contactMs: this.#options.world.clock.wallMs(), offlineMs: 0 };
    if (this.#isSynced) this.#writer.changed();
    else this.#writer.save();
    this.#isSynced = true;
  }

  /** Nothing is saved until a server accepts the node again. */
  erase(): void {
    this.#entries.clear();
    this.#pods.clear();
    this.#isSynced = false;
    this.#writer.save();
  }

  update(uid: string, change: PodRecord): void {
    const before = this.#pods.get(uid) ?? {};
    const after = { ...before, ...change };
    if (isDeepStrictEqual(before, after)) return;
    this.#pods.set(uid, after);
    this.#writer.changed();
  }

  containersChanged(uid: string, containers: readonly ObservedContainer[]): void {
    const members = containers.filter(isMember).sort((a, b) => a.identity.attempt - b.identity.attempt);
    const used = members.map(({ identity, imageId }) => [identity.container, { hash: identity.hash, id: imageId }]);
    if (used.length > 0) this.update(uid, { images: { ...this.#pods.get(uid)?.images, ...Object.fromEntries(used) } });
  }

  queued({ gone, status, uid }: agentV1.PodStatus): void {
    const { hostIP, phase, podIP = '' } = gone ? {} : (JSON.parse(Buffer.from(status).toString()) as PodStatus);
    if (gone || isFinalPhase(phase)) {
      this.update(uid, { hasEnded: true, address: undefined, tokens: {} });
      return;
    }
    // An agent that restarts without a server can run a pod again whose end the servers already know.
    if (this.#isSynced) this.update(uid, { hasEnded: false });
    if (podIP !== '' && podIP !== hostIP) this.update(uid, { address: podIP });
  }

  holds(uid: string): boolean {
    return this.#writer.isRevoked(uid);
  }

  /** Resolves when a boot would apply policies that are at least as strict as the current ones. */
  revocationsSaved(): Promise<void> {
    return this.#writer.revocationsSaved();
  }

  /** Call before a local volume is sent to another node. Resolves when no boot would start a pod that uses it. */
  async beforeCopy(directory: string): Promise<void> {
    const { generation } = this;
    // The server of the session can be behind the one that asks for the copy.
    for (const [uid, { directories, omission }] of generation === undefined ? [] : decideStart(generation))
      if (omission === undefined && directories.includes(directory)) this.update(uid, { wasCopied: true });
    await this.revocationsSaved();
  }

  #set(kind: CheckpointKind, key: string, bytes: Uint8Array | undefined): void {
    if (!this.#isSynced || kind === 'changes' || (kind === 'sections' && !savedSections.has(key))) return;
    if (bytes === undefined) this.#entries.delete(`${kind} ${key}`);
    else this.#entries.set(`${kind} ${key}`, { kind, key, bytes });
    if (kind === 'network' || kind === 'differences') this.#writer.networkChanged();
    else this.#writer.changed();
  }

  #tick(): void {
    const { durationMs, hasContact, world } = this.#options;
    if (this.#isSynced)
      for (const uid of this.#pods.keys()) if (!this.#entries.has(`pods ${uid}`)) this.#pods.delete(uid);
    this.#age =
      this.#isSynced && hasContact()
        ? { contactMs: world.clock.wallMs(), offlineMs: 0 }
        : { ...this.#age, offlineMs: this.#age.offlineMs + offlineSaveIntervalMs };
    this.#unsavedMs += offlineSaveIntervalMs;
    if (!this.#writer.isChanged && this.#unsavedMs < Math.min(contactIntervalMs, durationMs / 20)) return;
    this.#unsavedMs = 0;
    this.#writer.save();
  }
}
