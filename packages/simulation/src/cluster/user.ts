import { once } from 'node:events';
import { ApiError, type ApiObject, isConversionFinished, type Kind, moveFromAnnotation, resources } from '@berth/api';
import { cordonHoldersAnnotation } from '@berth/api/maintenance';
import { marksOf, revisionMarksPatch } from '@berth/api/rollout';
import type { Registry, WriteContext } from '@berth/registry';
import type { StoreStatus } from '@berth/store';
import { SeededRandom } from '@berth/world';
import type { Cluster } from './hosts/cluster.ts';
import type { Observer } from './invariants/observer.ts';
import { claimKeyOf } from './invariants/placement.ts';
import { appOf, isActive, isDeleting, sleeperReplicas } from './invariants/stored-state.ts';
import { type Manifest, manifest, manifestsOf, trafficLabel, userFinalizer } from './scenario/manifests.ts';
import {
  type Change,
  failingRelease,
  namespaces,
  type PodChange,
  sleeperName,
  templateQuota,
  type VolumeOperation,
  type Workload,
} from './scenario/scenario.ts';
import { DataDeleter } from './volumes/data-deleter.ts';
import { databaseVolumes } from './volumes/database.ts';
import {
  backupSchedule,
  backupTarget,
  moveCancellation,
  objectConfirmations,
  operationRequest,
} from './volumes/operation-requests.ts';

const context: WriteContext = { requester: { user: 'admin', groups: ['system:masters'] }, cause: 'user:admin' };
const adoptedKinds = [resources.pods, resources.replicaSets, resources.controllerRevisions];
const timeoutMs = 3_000;
const retryMs = 200;
/** After this time without a stable revision, the failing release is left out. */
const firstRolloutMs = 30_000;
/** After this time, a request no longer waits for its workload to fall asleep. */
const sleepWaitMs = 40_000;
const moveWaitMs = 5_000;
/** The time that the owner of a finalizer takes for its work. */
const finalizationMs = 1_000;

/** Makes changes through any server that acknowledges them. Changes of different workloads are concurrent. */
export class User {
  readonly #cluster: Cluster;
  readonly #observer: Observer;
  readonly #random: SeededRandom;
  readonly #workloads = new Map<string, Workload>();
  /** The last change of each workload and node, by name. */
  readonly #queues = new Map<string, Promise<void>>();
  #restoreChecks: Disposable | undefined;
  /** The changes that are not acknowledged yet. */
  pending = 0;
  /** The nodes that should be cordoned when no maintenance is left. */
  readonly cordoned: Set<string> = new Set();

  constructor(cluster: Cluster, observer: Observer) {
    this.#cluster = cluster;
    this.#observer = observer;
    this.#random = new SeededRandom(cluster.environment.scenario.seed, 'user');
  }

  /** The workloads that should exist. */
  get workloads(): readonly Workload[] {
    return [...this.#workloads.values()];
  }

  createNamespaces(): void {
    const hard = {
      pods: String(this.#cluster.environment.scenario.settings.podQuota),
      'count/podtemplates': String(templateQuota),
    };
    this.#enqueue(async () => {
      for (const name of namespaces) await this.#apply(manifest(resources.namespaces as Kind, undefined, name, {}));
      await this.#apply(manifest(resources.resourceQuotas as Kind, 'limited', 'pods', { spec: { hard } }));
    });
  }

  deleteNamespaces(): void {
    this.#workloads.clear();
    this.#enqueue(async () => {
      for (const name of namespaces)
        await this.#request((registry) => registry.delete(resources.namespaces, { name }, {}, context), 404);
      const patch = { type: 'merge', value: { metadata: { finalizers: null } } } as const;
      const held = () =>
        this.#observer.state
          .of(resources.secrets)
          .list()
          .filter(({ metadata }) => metadata.finalizers?.includes(userFinalizer));
      await this.#until(() => held().every(isDeleting));
      await this.#cluster.environment.virtual.timers.sleep(finalizationMs);
      for (const { metadata } of held())
        await this.#request((registry) => registry.patch(resources.secrets, metadata, 'object', patch, context), 404);
    });
  }

  make(change: Change): void {
    this.#enqueue(async () => {
      this.#observer.note(() => `USER ${JSON.stringify(change)}`);
      if (change.kind === 'apply') await this.#applyWorkload(change.workload);
      else if (change.kind === 'delete')
        await this.#deleteWorkload(change.workload, change.foreground ? 'Foreground' : 'Background');
      else if (change.kind === 'fail-release') await this.#failRelease(change);
      else if (change.kind === 'request') await this.#sendRequest(change);
      else if (change.kind === 'orphan') await this.#orphan(change.workload);
      else if (change.kind === 'maintain') await this.#maintain(change);
      else if (change.kind === 'delete-data') await this.#deleteData(change);
      else if (change.kind === 'convert') await this.#convert(change);
      else if (change.kind === 'operate') await this.#operate(change);
      else if ('node' in change) await this.#cordon(change.node, { isCordoned: change.kind === 'cordon' });
      else await this.#disrupt(change);
    }, subjectOf(change));
  }

  async #cordon(name: string, { isCordoned }: { readonly isCordoned: boolean }): Promise<void> {
    // As `berth node cordon` and `kubectl uncordon` do.
    const metadata = isCordoned ? { annotations: { [cordonHoldersAnnotation]: null } } : {};
    const patch = { type: 'merge', value: { metadata, spec: { unschedulable: isCordoned || null } } } as const;
    await this.#request((registry) => registry.patch(resources.nodes, { name }, 'object', patch, context));
    if (isCordoned) this.cordoned.add(name);
    else this.cordoned.delete(name);
  }

  async #maintain({
    forMs,
    kind: _kind,
    moveVolumes,
    name,
    node,
    ...spec
  }: Change & { readonly kind: 'maintain' }): Promise<void> {
    const { nodeMaintenances } = resources;
    const object = {
      metadata: { name },
      spec: { ...spec, nodeName: node, drain: { keepFinishedPods: true, ...(moveVolumes && { moveVolumes }) } },
    };
    await this.#request(async (registry, { leadership }) => {
      if (spec.requester === 'User') return registry.create(nodeMaintenances, undefined, object, context);
      if (leadership.kind !== 'leader') throw new ApiError('ServiceUnavailable', 'only the leader starts reboots');
      const fenced = { ...context, cause: 'controller:upgrade', fence: leadership.fence };
      return registry.create(nodeMaintenances, undefined, object, fenced);
    }, 409);
    await this.#cluster.environment.virtual.timers.sleep(forMs);
    await this.#request((registry) => registry.delete(nodeMaintenances, { name }, {}, context), 404);
    if (moveVolumes) await this.#cancelMovesFrom(node);
  }

  /** A move outlasts its drain, and waits for as long as no node can take the volume. */
  async #cancelMovesFrom(node: string): Promise<void> {
    const claims = resources.persistentVolumeClaims;
    const patch = { type: 'merge', value: { metadata: { annotations: { [moveFromAnnotation]: null } } } } as const;
    await this.#cluster.environment.virtual.timers.sleep(moveWaitMs);
    for (const { metadata } of this.#observer.state.of(claims).list())
      if (metadata.annotations?.[moveFromAnnotation] === node)
        await this.#request((registry) => registry.patch(claims, metadata, 'object', patch, context), 404);
  }

  async #operate(change: VolumeOperation): Promise<void> {
    if (change.operation.endsWith('backup')) await this.#apply(backupTarget);
    if (change.operation === 'scheduled-backup') await this.#apply(backupSchedule);
    const send = operationRequest(change, this.#cluster, this.#observer.state);
    if (send === undefined) return;
    await this.#request((registry) => send(registry, context), 409);
    if (change.operation === 'restore') this.#finishRestores();
    if (change.operation !== 'move') return;
    // A move waits for as long as its target is cordoned or full, so the user cancels it at some time.
    await this.#cluster.environment.virtual.timers.sleep(1_000 + 100 * change.pick);
    await this.#request((registry) => moveCancellation(change)(registry, context), 404);
  }

  async #convert({ rounds }: Change & { readonly kind: 'convert' }): Promise<void> {
    const { storageConversions } = resources;
    const { state } = this.#observer;
    const name = databaseVolumes(state)[0]?.location.nodeName ?? 'node-1';
    for (const { action, forMs } of rounds) {
      const spec = { action, confirmed: true, ...(action === 'UseDisk' && { disk: '/dev/sdb' }) };
      await this.#request(
        (registry) => registry.create(storageConversions, undefined, { metadata: { name }, spec }, context),
        409,
      );
      const status = () => state.of(storageConversions).get(name)?.status;
      for (let waitedMs = 0; waitedMs < forMs && !isConversionFinished({ status: status() }); waitedMs += 250)
        await this.#cluster.environment.virtual.timers.sleep(250);
      const { message, phase } = status() ?? {};
      this.#observer.note(() => `CONVERSION ${action} of ${name} is ${phase}: ${message}`);
      await this.#request((registry) => registry.delete(storageConversions, { name }, {}, context), 404);
    }
  }

  /** The user repeats each interrupted restore, also one that a recovery has brought back. */
  #finishRestores(): void {
    this.#restoreChecks ??= this.#cluster.environment.virtual.timers.every(5_000, () => {
      for (const send of objectConfirmations(this.#observer.state))
        this.#enqueue(() => this.#request((registry) => send(registry, context), 404), 'restored objects');
    });
  }

  #deleteData(change: Change & { readonly kind: 'delete-data' }): Promise<void> {
    const user = { context, apply: this.#apply.bind(this), request: this.#request.bind(this) };
    return new DataDeleter(change, this.#cluster, this.#observer, user).run();
  }

  #enqueue(work: () => Promise<void>, subject = ''): void {
    this.pending++;
    const done = (this.#queues.get(subject) ?? Promise.resolve())
      .then(work)
      .catch((error: unknown) => this.#observer.fail(10, `a valid request failed: ${String(error)}`))
      .then(() => void this.pending--);
    this.#queues.set(subject, done);
  }

  async #applyWorkload(workload: Workload): Promise<void> {
    for (const each of manifestsOf(workload)) await this.#apply(each);
    this.#workloads.set(workload.name, workload);
  }

  async #failRelease({ aborts, forMs, workload }: Change & { readonly kind: 'fail-release' }): Promise<void> {
    const { virtual } = this.#cluster.environment;
    const sets = () =>
      this.#observer.state.of(resources.replicaSets).labelled(workload.namespace, { app: workload.name });
    const isProven = () => sets().some((set) => marksOf(set).proof !== undefined);
    const endMs = virtual.nowMs + firstRolloutMs;
    await this.#until(() => isProven() || virtual.nowMs > endMs);
    const serving = this.#workloads.get(workload.name);
    if (serving === undefined || !isProven()) return;
    const { percent, version } = failingRelease;
    const hold = workload.canary ? { canary: `10%:1s, ${percent}%:manual, 100%:1s` } : { minReadySeconds: 500 };
    await this.#applyWorkload({ ...serving, ...hold, version });
    await virtual.timers.sleep(forMs / 2);
    await this.#applyWorkload({ ...workload, ...hold, version });
    await virtual.timers.sleep(forMs / 2);
    const failing = sets().find(({ spec }) => spec.template?.spec?.containers[0]?.image?.endsWith(`:${version}`));
    if (aborts && failing !== undefined) {
      const verdict = { signal: 'Aborted', reason: 'by the user' };
      const value = { metadata: { annotations: revisionMarksPatch({ verdict }) } };
      await this.#request((registry) =>
        registry.patch(resources.replicaSets, failing.metadata, 'object', { type: 'merge', value }, context),
      );
      await virtual.timers.sleep(timeoutMs);
    }
    await this.#applyWorkload({ ...workload, minReadySeconds: 1 });
  }

  async #sendRequest({ afterSleepMs, at, openMs }: Change & { readonly kind: 'request' }): Promise<void> {
    const { virtual } = this.#cluster.environment;
    const { fail, faults, state } = this.#observer;
    if (afterSleepMs !== undefined) {
      const endMs = virtual.nowMs + sleepWaitMs;
      while (sleeperReplicas(state) !== 0 && virtual.nowMs < endMs) await virtual.timers.sleep(10);
      await virtual.timers.sleep(afterSleepMs);
    }
    const proxy = this.#cluster.nodes.find(({ host }) => host.name === at)?.proxy;
    if (proxy?.entry !== undefined && !proxy.take(openMs) && faults.isQuiet([at]))
      fail(25, `${at} answers 503 for a workload that can be woken`);
  }

  async #deleteWorkload(workload: Workload, propagation: 'Foreground' | 'Background'): Promise<void> {
    for (const { kind, name } of manifestsOf(workload)) {
      const request = { propagation };
      await this.#request(
        (registry) => registry.delete(kind, { namespace: workload.namespace, name }, request, context),
        404,
      );
    }
    this.#workloads.delete(workload.name);
  }

  async #orphan(workload: Workload): Promise<void> {
    const [own] = manifestsOf(workload);
    if (own === undefined) return;
    const { kind, name } = own;
    const { namespace } = workload;
    await this.#request(
      (registry) => registry.delete(kind, { namespace, name }, { propagation: 'Orphan' }, context),
      404,
    );
    await this.#until(() => this.#observer.state.of(kind).get(`${namespace}/${name}`) === undefined);
    await this.#applyWorkload(workload);
    // A later deletion would rightly leave the dependents that have not been adopted yet.
    const dependents = () => adoptedKinds.flatMap((each) => this.#observer.state.of<ApiObject>(each).list(namespace));
    const isOrphan = ({ metadata }: ApiObject): boolean =>
      metadata.labels?.['app'] === name && !metadata.ownerReferences?.length && !metadata.deletionTimestamp;
    await this.#until(() => !dependents().some(isOrphan));
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds()) await this.#cluster.environment.virtual.timers.sleep(retryMs);
  }

  async #disrupt({ app, kind, pick }: Extract<Change, { kind: PodChange }>): Promise<void> {
    const pods = this.#observer.state.pods.filter((pod) => (app === undefined ? isActive(pod) : appOf(pod) === app));
    const pod = pods[pick % pods.length];
    // Without its label, the sleeper's only pod would never get the held requests.
    if (pod === undefined || (kind === 'unlabel-pod' && appOf(pod) === sleeperName.name)) return;
    const { metadata } = pod;
    const { abandoned, deletedByUser } = this.#observer.objects;
    const isForced = kind === 'force-delete-pod' && claimKeyOf(pod) === undefined;
    const options = { preconditions: { uid: metadata.uid }, ...(isForced && { gracePeriodSeconds: 0 }) };
    const unlabel = { type: 'merge', value: { metadata: { labels: { [trafficLabel]: null } } } } as const;
    const send = (registry: Registry): Promise<unknown> => {
      if (kind === 'unlabel-pod') return registry.patch(resources.pods, metadata, 'object', unlabel, context);
      if (kind === 'evict-pod') return registry.evict(metadata, { deleteOptions: options }, context);
      deletedByUser.add(metadata.uid);
      if (isForced) abandoned.add(metadata.uid);
      return registry.delete(resources.pods, metadata, options, context);
    };
    await this.#request(send, 404, 409, 429);
  }

  #apply({ kind, value, ...name }: Manifest): Promise<void> {
    return this.#request((registry) =>
      registry.apply(kind, name, 'object', { value, manager: 'user', force: true }, context),
    );
  }

  /** Retries until the request succeeds or fails with one of the accepted HTTP codes. Rejects if it is invalid. */
  async #request(
    send: (registry: Registry, status: StoreStatus) => Promise<unknown>,
    ...accepted: readonly number[]
  ): Promise<void> {
    const { timers } = this.#cluster.environment.virtual;
    const abandoned: Promise<unknown>[] = [];
    for (; ; await timers.sleep(retryMs)) {
      const { process, running } = this.#random.pick(this.#cluster.servers);
      if (process === undefined || running?.core.cache.synced !== true) continue;
      const response = process
        .later(1, () => send(running.core.registry, running.core.store.status()))
        .then(() => 'done');
      const outcome: unknown = await Promise.race([response, timers.sleep(timeoutMs)]).catch((error: unknown) => error);
      if (outcome === undefined) abandoned.push(endOf(response, process.died));
      if (outcome === 'done' || (outcome instanceof ApiError && accepted.includes(outcome.code))) break;
      if (outcome === undefined) continue;
      if (!(outcome instanceof ApiError && (outcome.code >= 500 || [409, 429].includes(outcome.code)))) throw outcome;
    }
    // A server continues with a request whose client has given up, so it could overwrite the next change.
    await Promise.all(abandoned);
  }
}

function subjectOf(change: Change): string {
  if ('workload' in change) return change.workload.name;
  if (change.kind === 'request') return JSON.stringify(change);
  if ('name' in change) return change.name;
  return 'node' in change ? change.node : `pod ${change.pick}`;
}

function endOf(response: Promise<unknown>, died: AbortSignal): Promise<unknown> {
  return died.aborted ? Promise.resolve() : Promise.race([response.catch(() => undefined), once(died, 'abort')]);
}
