import { isDeepStrictEqual } from 'node:util';
import {
  type ApiObject,
  adoptionOf,
  type ConfigReference,
  configKey,
  isDisposable,
  localVolumeLocation,
  mayAffectPod,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type PodOrigin,
  podReferences,
  resources,
  type Stored,
  volumeAccess,
  volumeReferences,
} from '@berth/api';
import { resolveConfig } from '@berth/api/rollout';
import { copyLocations, copyStateOf } from '@berth/api/volume-copy';
import { type ObjectCache, objectKey } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import { configKinds } from './config-kinds.ts';
import { mustRemove, nodeCopies, nodeVolumes } from './local-volume-reports.ts';
import { isSelected, selectedReferences } from './selected-references.ts';

type Message = NonNullable<agentV1.ServerMessage['message']>;

const { pods } = resources;

interface SentPod {
  readonly pod: Stored<Pod>;
  readonly references: readonly string[];
}

interface ReferredConfig {
  readonly reference: ConfigReference;
  /** Keys of the pods, and of the claims, that refer to it. */
  readonly users: Set<string>;
  /** The keys of the objects that it refers to. */
  references: readonly string[];
  /** The version that the agent has; undefined if the object does not exist. */
  sent: Stored<ApiObject> | undefined;
}

export type AssignmentSource = Pick<ObjectCache, 'of'>;

export type OnReference = (key: string, change: 'added' | 'removed') => void;

/** The nodes on which a volume has or gets a directory. */
export function nodesOfVolume(volume: Stored<PersistentVolume> | undefined): readonly string[] {
  if (volume === undefined) return [];
  const locations = [
    localVolumeLocation(volume),
    adoptionOf(volumeAccess(volume)),
    ...copyLocations(copyStateOf(volume)),
  ];
  return locations.flatMap((location) => location?.nodeName ?? []);
}

/**
 * Tracks what one agent was sent and computes what it needs next. Keys name pods (`namespace/name`) or referenced
 * objects (`Secret/namespace/name`). Each call compares the current cache with what was sent, so intermediate changes
 * cost nothing and the latest state is never missed.
 */
export class NodeAssignment implements Disposable {
  readonly #onReference: OnReference | undefined;
  readonly #nodeName: string;
  readonly #source: AssignmentSource;
  readonly #pods = new Map<string, SentPod>();
  readonly #configs = new Map<string, ReferredConfig>();
  #node: Stored<Node> | undefined;
  #volumes: readonly agentV1.NodeVolume[] | undefined;

  constructor(nodeName: string, source: AssignmentSource, onReference?: OnReference) {
    this.#onReference = onReference;
    this.#nodeName = nodeName;
    this.#source = source;
  }

  [Symbol.dispose](): void {
    for (const key of this.#configs.keys()) this.#onReference?.(key, 'removed');
  }

  /** Keys of all pods that are assigned now or were sent before. */
  podKeys(): readonly string[] {
    const assigned = this.#source
      .of(pods)
      .by('node', this.#nodeName)
      .map(({ metadata }) => objectKey(metadata));
    return [...new Set([...assigned, ...this.#pods.keys()])];
  }

  refersTo(key: string): boolean {
    return this.#configs.has(key);
  }

  /** The keys of the sent pods whose selected objects may be affected by a change to this object. */
  selecting(reference: ConfigReference): readonly string[] {
    if (reference.kind === 'Namespace')
      return [...this.#pods.keys()].filter((key) => key.startsWith(`${reference.name}/`));
    if (!isSelected(reference.kind)) return [];
    return [...this.#pods].flatMap(([key, { pod }]) => (mayAffectPod(pod, reference) ? [key] : []));
  }

  /** Messages for the objects that a pod's selectors have started or stopped matching. */
  selected(podKey: string): readonly Message[] {
    const sent = this.#pods.get(podKey);
    return sent === undefined ? [] : this.#rememberPod(podKey, sent.pod);
  }

  /** The names of the local volumes whose data must be deleted. */
  localVolumesToRemove(): readonly string[] {
    return nodeVolumes(this.#source, this.#nodeName).flatMap(({ name, removing }) => (removing ? [name] : []));
  }

  /** Whether a volume is a directory of this node, or was one when the list was last sent. */
  concernsVolume(name: string): boolean {
    const volume = this.#source.of(resources.persistentVolumes).get(name);
    if (nodesOfVolume(volume).includes(this.#nodeName)) return true;
    return this.#volumes?.some((each) => each.name === name) === true;
  }

  /** The list of the node's volumes, unless the agent has it already. */
  volumes(): readonly Message[] {
    const volumes = [...nodeVolumes(this.#source, this.#nodeName), ...nodeCopies(this.#source, this.#nodeName)];
    if (JSON.stringify(volumes) === JSON.stringify(this.#volumes)) return [];
    this.#volumes = volumes;
    return [{ $case: 'volumes', value: { volumes } }];
  }

  /** The request to delete a volume's data; empty while the volume is still needed. */
  removal(name: string): readonly Message[] {
    const volume = this.#source.of(resources.persistentVolumes).get(name);
    if (volume === undefined || !mustRemove(volume, this.#nodeName)) return [];
    const { directory = '' } = localVolumeLocation(volume) ?? {};
    const value = {
      name,
      uid: volume.metadata.uid,
      folder: directory,
      ...(isDisposable(volume) && { disposable: true }),
    };
    return [{ $case: 'removeFolder', value }];
  }

  /** The node's own object, unless the agent has it already. */
  node(): readonly Message[] {
    const node = this.#source.of(resources.nodes).get(this.#nodeName);
    if (node === undefined || (this.#node !== undefined && sameButStatus(node, this.#node))) return [];
    this.#node = node;
    return [{ $case: 'node', value: { node: encode(node) } }];
  }

  /** Messages for the objects that the pod refers to and then the pod, or for its deletion. */
  pod(key: string): readonly Message[] {
    const stored = this.#source.of(pods).get(key);
    const pod = stored?.spec.nodeName === this.#nodeName ? stored : undefined;
    const sent = this.#pods.get(key);
    const messages: Message[] = [];
    if (sent !== undefined && sent.pod.metadata.uid !== pod?.metadata.uid) {
      messages.push({ $case: 'podGone', value: { uid: sent.pod.metadata.uid } }, ...this.#forgetPod(key, sent));
    }
    if (pod === undefined) return messages;
    if (sent?.pod.metadata.uid === pod.metadata.uid && sameButStatus(pod, sent.pod) && sameGates(pod, sent.pod))
      return messages;
    const assigned = { ...pod, origin: originOf(pod, this.#source) };
    messages.push(...this.#rememberPod(key, pod), { $case: 'pod', value: { pod: encode(assigned) } });
    return messages;
  }

  /**
   * Messages for a referenced object's own references and then the object, or for its deletion. Empty if no pod on the
   * node refers to it.
   */
  config(key: string): readonly Message[] {
    const config = this.#configs.get(key);
    if (config === undefined) return [];
    const { kind, namespace, name } = config.reference;
    const object = resolveConfig(
      name,
      (wanted) => this.#source.of(configKinds[kind]).get(namespace === '' ? wanted : `${namespace}/${wanted}`),
      () =>
        /^(?:ConfigMap|Secret)$/.test(kind) ? [...config.users].flatMap((user) => this.#pods.get(user)?.pod ?? []) : [],
    );
    if (object === config.sent) return [];
    config.sent = object;
    const before = config.references;
    const references = object === undefined ? [] : furtherReferences(config.reference, object, this.#nodeName);
    config.references = references.map(configKey);
    const others = this.#refer(key, references, before);
    if (object === undefined) return [...others, { $case: 'configGone', value: { kind, namespace, name } }];
    return [
      ...others,
      { $case: 'config', value: { kind, object: encode({ ...object, metadata: { ...object.metadata, name } }) } },
    ];
  }

  #rememberPod(key: string, pod: Stored<Pod>): readonly Message[] {
    const references = [...podReferences(pod), ...selectedReferences(pod, this.#source)];
    const before = this.#pods.get(key)?.references ?? [];
    this.#pods.set(key, { pod, references: references.map(configKey) });
    return this.#refer(key, references, before);
  }

  /** Replaces the references of `user`. */
  #refer(user: string, references: readonly ConfigReference[], before: readonly string[]): readonly Message[] {
    const keys = references.map(configKey);
    const messages = before
      .filter((known) => !keys.includes(known))
      .flatMap((known) => this.#dropReference(known, user));
    for (const [at, reference] of references.entries()) {
      const known = keys[at] ?? configKey(reference);
      const config = this.#configs.get(known);
      if (config !== undefined) config.users.add(user);
      else this.#configs.set(known, { reference, users: new Set([user]), references: [], sent: undefined });
      this.#onReference?.(known, 'added');
      messages.push(...this.config(known));
    }
    return messages;
  }

  #forgetPod(key: string, sent: SentPod): readonly Message[] {
    this.#pods.delete(key);
    return sent.references.flatMap((reference) => this.#dropReference(reference, key));
  }

  #dropReference(key: string, user: string): readonly Message[] {
    const config = this.#configs.get(key);
    config?.users.delete(user);
    if (config === undefined) return [];
    // A retained copy leaves the node with the last pod of its revision.
    if (config.users.size > 0) return this.config(key);
    this.#configs.delete(key);
    this.#onReference?.(key, 'removed');
    const messages = config.references.flatMap((known) => this.#dropReference(known, key));
    if (config.sent === undefined) return messages;
    const { kind, namespace, name } = config.reference;
    return [...messages, { $case: 'configGone', value: { kind, namespace, name } }];
  }
}

function originOf({ metadata }: Pod, source: AssignmentSource): PodOrigin | undefined {
  const namespaceUid = source.of(resources.namespaces).get(metadata.namespace ?? '')?.metadata.uid;
  if (namespaceUid === undefined) return undefined;
  const owner = metadata.ownerReferences?.find(({ controller }) => controller);
  const parents = owner?.kind === 'Job' ? source.of(resources.jobs) : source.of(resources.replicaSets);
  const parent = parents.get(`${metadata.namespace}/${owner?.name}`)?.metadata;
  const top = parent?.uid === owner?.uid ? parent?.ownerReferences?.find(({ controller }) => controller) : undefined;
  return { namespaceUid, owners: [owner ?? [], top ?? []].flat().map(({ kind, name }) => `${kind}/${name}`) };
}

/** A claim refers to its volume, and mounting a volume may require further objects. */
function furtherReferences(
  { kind }: ConfigReference,
  object: Stored<ApiObject>,
  nodeName: string,
): readonly ConfigReference[] {
  if (kind === 'PersistentVolume') return volumeReferences(object as Stored<PersistentVolume>, nodeName);
  if (kind !== 'PersistentVolumeClaim') return [];
  const { volumeName } = (object as Stored<PersistentVolumeClaim>).spec ?? {};
  return volumeName === undefined ? [] : [{ kind: 'PersistentVolume', namespace: '', name: volumeName }];
}

/** Whether two versions of an object differ only in status, resourceVersion or managedFields. */
function sameButStatus<T extends Node | Pod>(a: Stored<T>, b: Stored<T>): boolean {
  if (a === b) return true;
  if (!isDeepStrictEqual(a.spec, b.spec)) return false;
  const { resourceVersion: _a, managedFields: _b, ...metadataA } = a.metadata;
  const { resourceVersion: _c, managedFields: _d, ...metadataB } = b.metadata;
  return isDeepStrictEqual(metadataA, metadataB);
}

/**
 * Readiness gate conditions are the only status that an agent reads: others write them, and it derives Ready from them.
 */
function sameGates(a: Pod, b: Pod): boolean {
  const statusOf = ({ status }: Pod, gate: string) => status?.conditions?.find(({ type }) => type === gate)?.status;
  return (a.spec.readinessGates ?? []).every(
    ({ conditionType }) => statusOf(a, conditionType) === statusOf(b, conditionType),
  );
}

function encode(object: Stored<ApiObject>): Buffer {
  return Buffer.from(JSON.stringify(object));
}
