import type { Node, Pod, SectionContent } from '@berth/api';
import { type agentV1, networkSection } from '@berth/wire';
import { messageOf } from '../engine/engine-error.ts';
import type { Log } from '../logging/log.ts';
import type { NetworkUpdate } from '../network/network-update.ts';
import type { PodManager } from '../pod/pod-manager.ts';
import { type ConfigObject, type ConfigStore, configKey, isConfigKind } from '../pod-spec/config-store.ts';
import { affectedClaims } from '../volume/affected-claims.ts';
import { type CheckpointStore, loadEntries, type StoredEntry } from './checkpoint.ts';
import { networkUpdates } from './network-updates.ts';
import type { NodeSections } from './node-sections.ts';
import { ReceivedState } from './received-state.ts';
import { SectionCheckpoint, savedSection, sectionKinds } from './section-checkpoint.ts';
import type { ServerPayload } from './server-session.ts';

/** The server messages that describe the desired state of this node. */
export type AssignmentMessage = Extract<
  ServerPayload,
  {
    $case:
      | 'pod'
      | 'podGone'
      | 'config'
      | 'configGone'
      | 'node'
      | 'synced'
      | 'removeFolder'
      | 'volumes'
      | 'sectionChange'
      | 'stateComplete';
  }
>;

export interface NodeAssignmentOptions {
  readonly podManager: PodManager;
  readonly config: ConfigStore;
  readonly checkpoint: CheckpointStore;
  readonly sections?: NodeSections;
  /** Set with `--offline-start`, which compares the saved policies and so needs them whole. */
  readonly savesToDisk?: boolean;
  readonly log: Log;
  /** Called when the server has sent the full pod list. */
  readonly onSynced: (uids: ReadonlySet<string>) => void;
  readonly onNode: (node: Node) => void;
  readonly onNetwork: (update: NetworkUpdate) => void;
  readonly onVolumes?: (volumes: agentV1.NodeVolumes) => void;
  readonly onRemoveFolder?: (request: agentV1.RemoveFolder) => void;
  /** Pods of which only files are left. */
  readonly leftovers: () => Promise<readonly string[]>;
}

/** The order in which a checkpoint is applied. Pods come last, so that none is connected before its policies are known. */
const restoreOrder = ['node', 'sections', 'bases', 'network', 'config', 'pods'] as const;

/** Applies the server's messages for this node: its pods, the objects that they reference, and its sections. */
export class NodeAssignment implements Disposable {
  readonly #options: NodeAssignmentOptions;
  readonly received: ReceivedState = new ReceivedState();
  readonly #networkUpdate = networkUpdates();
  readonly #saved: SectionCheckpoint;
  /** Received since the session began. */
  #pods = new Set<string>();
  #configs = new Set<string>();
  #wasSynced = false;
  /** The entries that `restoreFrom` has added to the checkpoint. */
  #added: readonly StoredEntry[] = [];
  /** The messages of a session until its server says `synced`: before that, the server may be behind. */
  #held: AssignmentMessage[] | undefined;

  constructor(options: NodeAssignmentOptions) {
    this.#options = options;
    this.#saved = new SectionCheckpoint(options.checkpoint, options.savesToDisk ? ['sections'] : []);
  }

  /** Leaves a checkpoint that an agent of an earlier release can read. */
  [Symbol.dispose](): void {
    this.#saved.compact();
  }

  /** True once a server with a quorum has described this node. */
  get wasSynced(): boolean {
    return this.#wasSynced;
  }

  /** Call when a session begins. The server then sends all pods again, and what differs of the sections. */
  begin(): void {
    this.received.begin();
    this.#saved.compact();
    this.#pods = new Set();
    this.#configs = new Set();
    this.#held = [];
  }

  /** Terminates all pods after the node was removed from the cluster, because they have been replaced. */
  end(): void {
    this.begin();
    this.take({ $case: 'synced', value: { revision: 0 } });
  }

  /**
   * Call when another agent holds this node's identity. Terminates the pods that this agent started. If it started
   * none, it touches nothing, because it may share the container engine with the other agent.
   */
  async yieldToDuplicate(): Promise<void> {
    const hasStartedPods = this.#wasSynced;
    this.#wasSynced = true;
    if (hasStartedPods || (await this.#options.checkpoint.load('pods')).length > 0) this.end();
  }

  /** Throws if a change of a section cannot be read. The session must then end. */
  take(payload: AssignmentMessage): void {
    if (payload.$case === 'stateComplete') this.received.complete(payload.value);
    if (payload.$case === 'sectionChange') this.received.change(payload.value);
    else this.#holdOrTake(payload);
  }

  #holdOrTake(payload: AssignmentMessage): void {
    if (this.#held !== undefined && payload.$case !== 'synced') {
      this.#held.push(payload);
      return;
    }
    try {
      this.#take(payload);
    } catch (error) {
      this.#options.log.error(
        { word: payload.$case, error: messageOf(error) },
        'cannot process a message from the server',
      );
    }
  }

  /** Restores the last known state from the checkpoint while no server with a quorum is reachable. */
  async restore(): Promise<void> {
    const { checkpoint, log } = this.#options;
    log.warn({}, 'no server with a quorum has sent the current state: continuing with the last known state');
    this.#restore(await loadEntries(checkpoint, [...new Set([...restoreOrder, ...sectionKinds])]));
  }

  /** Like `restore`, for the state from before a boot. It becomes the checkpoint, from which a later agent continues. */
  async restoreFrom(entries: readonly StoredEntry[]): Promise<void> {
    const { checkpoint } = this.#options;
    if (this.#wasSynced) return;
    // These are written first, so that no later agent finds pods without their policies.
    for (const { bytes, key, kind } of entries) if (sectionKinds.includes(kind)) checkpoint.put(kind, key, bytes);
    await checkpoint.idle();
    if (!this.#wasSynced) this.#added = entries;
    this.#restore(entries);
  }

  #restore(entries: readonly StoredEntry[]): void {
    // A server has synced in the meantime, and its state is newer.
    if (this.#wasSynced) return;
    const apply: Record<(typeof restoreOrder)[number], (entry: StoredEntry) => void> = {
      node: ({ bytes }) => this.#node(bytes),
      sections: ({ key }) => this.#applySection(key, savedSection(key, entries)),
      bases: (entry) => apply.sections(entry),
      network: () => this.#applySection(networkSection.name, savedSection(networkSection.name, entries)),
      config: ({ bytes, key }) => this.#config(key.split('/')[0] ?? '', bytes),
      pods: ({ bytes }) => this.#pod(bytes),
    };
    for (const kind of restoreOrder) for (const entry of entries) if (entry.kind === kind) apply[kind](entry);
  }

  #take(payload: AssignmentMessage): void {
    const { checkpoint, podManager, config } = this.#options;
    switch (payload.$case) {
      case 'pod':
        this.#pod(payload.value.pod);
        return;
      case 'podGone':
        this.#pods.delete(payload.value.uid);
        checkpoint.delete('pods', payload.value.uid);
        podManager.unassign(payload.value.uid);
        return;
      case 'config':
        this.#config(payload.value.kind, payload.value.object);
        return;
      case 'configGone': {
        const { kind, namespace, name } = payload.value;
        if (!isConfigKind(kind)) return;
        this.#configs.delete(configKey(kind, namespace, name));
        checkpoint.delete('config', configKey(kind, namespace, name));
        config.delete(kind, namespace, name);
        podManager.configChanged(kind, namespace, name);
        return;
      }
      case 'node':
        this.#node(payload.value.node);
        return;
      case 'stateComplete':
        for (const [name, content] of this.received.takeComplete()) this.#section(name, content);
        return;
      case 'synced':
        this.#takeHeld();
        this.#options.sections?.synced();
        this.#sync().catch((error: unknown) => this.#options.log.error({ error }, 'cannot scan for leftover pods'));
        return;
      case 'removeFolder':
        this.#options.onRemoveFolder?.(payload.value);
        return;
      case 'volumes':
        this.#options.onVolumes?.(payload.value);
        return;
    }
  }

  /** Applies all held messages synchronously, so that no step starts for a state that a later message supersedes. */
  #takeHeld(): void {
    const held = this.#held;
    this.#wasSynced = true;
    if (held === undefined) return;
    this.#held = undefined;
    // Entries that were restored from the checkpoint in the meantime did not come from this server.
    this.#pods.clear();
    this.#configs.clear();
    for (const payload of held) this.#holdOrTake(payload);
    // Their files may not exist yet, so `retainOnly` could miss them.
    for (const { key, kind } of this.#added)
      if ((kind === 'pods' && !this.#pods.has(key)) || (kind === 'config' && !this.#configs.has(key)))
        this.#options.checkpoint.delete(kind, key);
    this.#added = [];
  }

  #section(name: string, content: SectionContent): void {
    this.#saved.save(name, content);
    this.#applySection(name, content);
  }

  #applySection(name: string, content: SectionContent | undefined): void {
    if (content === undefined) return;
    if (name === networkSection.name) this.#options.onNetwork(this.#networkUpdate(content));
    else this.#options.sections?.set(name, content);
  }

  #pod(bytes: Uint8Array): void {
    const pod = parse<Pod>(bytes);
    const uid = pod.metadata.uid ?? '';
    this.#pods.add(uid);
    this.#options.checkpoint.put('pods', uid, bytes);
    this.#options.podManager.assign(pod);
  }

  #config(kind: string, bytes: Uint8Array): void {
    if (!isConfigKind(kind)) return;
    const object = parse<ConfigObject>(bytes);
    const { namespace = '', name = '' } = object.metadata;
    const key = configKey(kind, namespace, name);
    this.#configs.add(key);
    this.#options.checkpoint.put('config', key, bytes);
    this.#options.config.put(kind, object);
    this.#options.podManager.configChanged(kind, namespace, name);
    for (const claim of affectedClaims(kind, object, this.#options.config))
      this.#options.podManager.configChanged('PersistentVolumeClaim', claim.namespace ?? '', claim.name ?? '');
  }

  #node(bytes: Uint8Array): void {
    this.#options.checkpoint.put('node', 'self', bytes);
    this.#options.onNode(parse<Node>(bytes));
  }

  /** After the full state has arrived, removes everything that it did not include. */
  async #sync(): Promise<void> {
    const { podManager, config, checkpoint, leftovers } = this.#options;
    const pods = this.#pods;
    const configs = this.#configs;
    config.retainOnly(configs);
    const onDisk = await leftovers();
    // Another session has begun in the meantime and will sync on its own.
    if (pods !== this.#pods) return;
    this.#options.onSynced(pods);
    podManager.retainOnly(pods, onDisk);
    await checkpoint.retainOnly('pods', pods);
    await checkpoint.retainOnly('config', configs);
  }
}

function parse<T>(bytes: Uint8Array): T {
  return JSON.parse(Buffer.from(bytes).toString('utf8')) as T;
}
