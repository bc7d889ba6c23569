import { base64Decode, deepEqual, type Pod, type RouteTableEntry, resources, type Secret } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { releaseSecretType } from '@berth/api/images';
import { defaultEntranceName, type ProxySectionEntry } from '@berth/api/ingress';
import type { LoggedNamespace, LoggedRelease } from '@berth/api/requests';
import { stackLabel } from '@berth/api/stack';
import type { ObjectCache, ObjectChange } from '@berth/registry';

const { controllerRevisions, entrances, ingresses, namespaces, replicaSets, secrets } = resources;

type Change = readonly [key: string, entry: ProxySectionEntry | undefined];

/** The entries of the ingress section for the request log: its settings, and the stacks and releases of the routes. */
export class RequestLogEntries {
  readonly #cache: ObjectCache;
  /** The number of route entries, by namespace. */
  readonly #routeCounts = new Map<string, number>();
  readonly #stale = new Set<string>();

  constructor(cache: ObjectCache) {
    this.#cache = cache;
  }

  /** Returns whether an entry may have changed. */
  invalidate({ after, before, key, resource }: ObjectChange): boolean {
    if (resource === entrances.resource) return true;
    const isConcerned =
      resource === secrets.resource
        ? ((after ?? before) as Secret).type === releaseSecretType
        : resource === ingresses.resource
          ? before?.metadata.labels?.[stackLabel] !== after?.metadata.labels?.[stackLabel]
          : resource === namespaces.resource;
    const [namespace = ''] = isConcerned ? key.split('/') : [];
    if (!this.#routeCounts.has(namespace)) return false;
    this.#stale.add(namespace);
    return true;
  }

  /** Call it for each changed entry of the route table. */
  routeChanged(before: RouteTableEntry | undefined, after: RouteTableEntry | undefined): void {
    for (const [entry, step] of [[after, 1] as const, [before, -1] as const]) {
      if (entry?.kind !== 'route') continue;
      const { namespace } = entry.source;
      const count = (this.#routeCounts.get(namespace) ?? 0) + step;
      if (count === 0) this.#routeCounts.delete(namespace);
      else this.#routeCounts.set(namespace, count);
      if (count === 0 || count === step) this.#stale.add(namespace);
    }
  }

  /** The entries that differ from the sent ones. */
  changes(sent: Pick<ReadonlyMap<string, ProxySectionEntry>, 'get'>, hasFrontends: boolean): readonly Change[] {
    const { disabled = false, shortenClients = false } =
      this.#cache.of(entrances).get(defaultEntranceName)?.spec?.requestLog ?? {};
    const settings = { kind: 'requestLog', isOff: disabled, shortensClients: shortenClients } as const;
    const all: readonly Change[] = [
      ['+requests', hasFrontends ? settings : undefined],
      ...[...this.#stale].map((name): Change => [`+requests/${name}`, this.#namespaceEntry(name)]),
    ];
    this.#stale.clear();
    return all.filter(([key, entry]) => !deepEqual(entry, sent.get(key)));
  }

  #namespaceEntry(name: string): LoggedNamespace | undefined {
    const uid = this.#cache.of(namespaces).get(name)?.metadata.uid;
    if (uid === undefined || !this.#routeCounts.has(name)) return undefined;
    const stacks = this.#cache
      .of(ingresses)
      .list(name)
      .flatMap(({ metadata: { labels, name: own } }) =>
        labels?.[stackLabel] ? [[`Ingress/${own}`, labels[stackLabel]]] : [],
      );
    const records = stacks.length === 0 ? [] : this.#cache.of(secrets).list(name).flatMap(releaseIn);
    const releases = records.sort((a, b) => a.release - b.release).slice(-releasesMax);
    return { kind: 'loggedNamespace', name, uid, stacks: Object.fromEntries(stacks), releases };
  }
}

/** The requests of a namespace get the numbers of this many releases. A stack keeps ten. */
const releasesMax = 500;
/** A longer summary of a release is not read. */
const summaryLengthMax = 200_000;
const knownReleases = new WeakMap<Secret, readonly LoggedRelease[]>();

/** Empty unless the Secret is a valid record of a release. Those who may read logs learn only its number and time. */
function releaseIn(secret: Secret): readonly LoggedRelease[] {
  if (secret.type !== releaseSecretType) return [];
  const known = knownReleases.get(secret) ?? parsedRelease(secret);
  knownReleases.set(secret, known);
  return known;
}

function parsedRelease({ data, metadata }: Secret): readonly LoggedRelease[] {
  const [, stack, number] = /^([a-z\d-]{1,63})\.release\.(\d{1,9})$/.exec(metadata.name ?? '') ?? [];
  const summary = data?.['release'] ?? '';
  if (stack === undefined || summary.length > summaryLengthMax) return [];
  try {
    const { result, time = '' } = JSON.parse(new TextDecoder().decode(base64Decode(summary)));
    return [
      { stack, release: Number(number), beganMs: Math.max(0, parseTime(time) ?? 0), hasServed: result === 'served' },
    ];
  } catch {
    return [];
  }
}

/** For the pod of a stack: when its ReplicaSet or ControllerRevision was created. */
export function revisionTimeOf(cache: ObjectCache, pod: Pod | undefined, revision: string): { revisionMs?: number } {
  if (pod?.metadata.labels?.[stackLabel] === undefined) return {};
  const { namespace, ownerReferences } = pod.metadata;
  const { metadata } =
    cache.of(replicaSets).get(`${namespace}/${revision}`) ??
    cache.of(controllerRevisions).get(`${namespace}/${revision}`) ??
    cache.of(controllerRevisions).get(`${namespace}/${ownerReferences?.[0]?.name}-${revision}`) ??
    pod;
  return { revisionMs: parseTime(metadata.creationTimestamp ?? '') ?? 0 };
}
