import { resources, unreachable, waitsForWorkloads } from '@berth/api';
import { actOnRollout, evict, type ManifestObject, maintenancesPath, readRollout } from '@berth/client';
import type { PlanFlags } from '../../packages/cli/src/plan/plan-request.ts';
import { restore } from '../../packages/cli/src/restore/restore.ts';
import { DeployingTool, pathOfObject } from './deploying-tool.ts';
import { Invariants, Violation } from './invariants.ts';
import { backendOf, backendOfHost, history, releaseOf, rollbackOf, sitePods, workloadOf } from './observations.ts';
import { namespace, type ReleaseCluster } from './release-cluster.ts';
import { hasSteps, type Setup, type Step } from './sequences.ts';
import {
  type Commit,
  faultOf,
  firstCommit,
  isBroken,
  isFailing,
  manifests,
  object,
  timedStepSeconds,
} from './shop-files.ts';
import { StackSteps } from './stack-steps.ts';

/** Long enough for a rollout of three replicas, or for a rollback. */
export const settleMs = 35_000;
const web = { namespace, name: 'web' };

/** Performs steps, and tells the invariants what each one has decided. Calls of `allow` are the downtime that a user chooses. */
export class ShopUser {
  readonly invariants: Invariants;
  readonly tool: DeployingTool;
  commit: Commit;
  /** The flags with which the last step could have been planned. */
  planFlags: (() => PlanFlags) | undefined;
  /** Whether `kubectl rollout undo` has left the workload different from the files. */
  hasDrifted = false;
  readonly #cluster: ReleaseCluster;
  readonly #setup: Setup;
  readonly #path: string;
  readonly #stack: StackSteps;
  readonly #commits: Commit[] = [];
  #counter = 1;

  constructor(cluster: ReleaseCluster, setup: Setup, directory: string, log: string[]) {
    this.invariants = new Invariants(cluster, setup);
    this.tool = new DeployingTool(cluster, setup, directory, log);
    this.#stack = new StackSteps(cluster, this.tool, this.invariants);
    this.commit = firstCommit(setup);
    this.#cluster = cluster;
    this.#setup = setup;
    this.#path = pathOfObject(object('apps/v1', setup.kind, 'web', {}));
  }

  /** Whether a program of the present commit fails. */
  get crashes(): boolean {
    return isBroken(this.commit);
  }

  async install({ hasAdminHost = false, hasDatabase }: Pick<Commit, 'hasAdminHost' | 'hasDatabase'>): Promise<void> {
    await this.#deploy({ ...this.commit, hasAdminHost, hasDatabase }, { wait: false });
    this.#setClients(true);
    const spec = { minAvailable: 1, selector: workloadOf(this.#cluster, this.#setup)?.spec.selector };
    if (this.#setup.hasBudget) await this.#create(object('policy/v1', 'PodDisruptionBudget', 'web', { spec }));
    if (!hasDatabase) return;
    const { uid } = this.#cluster.get(resources.configMaps, 'database')?.metadata ?? {};
    const metadata = {
      name: 'data',
      ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'database', uid }],
    };
    const size = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
    await this.#create(object('v1', 'PersistentVolumeClaim', 'data', { metadata, spec: size }));
    this.invariants.hasClaim = true;
  }

  async perform(step: Step): Promise<void> {
    const { commit, invariants } = this;
    const next = ++this.#counter;
    const generated = this.#setup.config === 'generated' && { release: next };
    this.planFlags = undefined;
    switch (step.do) {
      case 'release':
        if (step.hangs && this.#keepsOldPods) return await this.#hangThroughPause(this.#released(step, next));
        if (step.hangs && this.#setup.strategy === 'timedCanary')
          this.#cluster.hangingImages.add(this.#released(step, next).image);
        return await this.#deploy(this.#released(step, next), { ...step, wait: step.isHurried !== true });
      case 'rollBack':
        return await this.#rollBack();
      case 'run':
        return await this.#stack.run(this.#setup);
      case 'configure':
        return await this.#deploy({ ...commit, ...generated, config: `c${next}${step.crashes ? '-crash' : ''}` });
      case 'rotateSecret':
        return await this.#deploy({ ...commit, ...generated, secret: `s${next}` });
      case 'removeField':
        if (step.field !== 'portName' || this.#setup.tool === 'stack' || !this.#keepsOldPods)
          invariants.allow('lasting');
        return await this.#deploy({ ...commit, without: step.field });
      case 'pruneDatabase':
        return await this.#deploy({ ...commit, hasDatabase: false });
      case 'scale':
        return await this.#deploy({ ...commit, replicas: step.replicas });
      case 'apply':
        return await this.#deploy(commit);
      case 'revert':
        return await this.#deploy(this.#lastSuccess());
      case 'retry':
        await this.#deploy(this.#lastSuccess());
        await this.#cluster.world.runFor(10_000);
        await this.#deploy(commit);
        this.planFlags = undefined;
        return;
      case 'replace':
        return await this.#replace();
      case 'promote':
      case 'abort':
        return await this.#decide(step.do);
      case 'undo':
        return await this.#undo();
      case 'failedUndo':
        return await this.#failedUndo();
      case 'wait':
        return await this.#cluster.world.runFor(timedStepSeconds * 1_000);
      case 'sleep':
      case 'wake':
        return this.#setClients(step.do === 'wake');
      case 'startCluster':
        return await this.#startCluster();
      case 'stopAndStart':
      case 'stopStack':
        return await this.#stopAndStart(step);
      case 'deletePod':
      case 'evict':
      case 'drain':
        return await this.#disrupt(step.do, step.index);
      case 'restore':
        return await this.#restore(step.what);
      default:
        return unreachable(step);
    }
  }

  /** A rollback does not restore followed configuration, so while that is bad, no stopped pod is replaced. */
  #stopPods(downtime: 'gap' | 'untilRestored' = 'gap'): void {
    this.invariants.allow(this.#hasBadConfig ? 'lasting' : downtime);
  }

  /** Whether a revision that its Service cannot reach is compared with running pods. */
  get #keepsOldPods(): boolean {
    const { kind, sleeps, strategy } = this.#setup;
    return kind === 'Deployment' && strategy === 'rolling' && !sleeps;
  }

  get #hasBadConfig(): boolean {
    return this.#setup.config === 'followed' && this.commit.config.endsWith('crash');
  }

  /** Some strategies stop the last pod before they start the next, unless admission would refuse that. */
  #changeTemplate(image: string | undefined): void {
    const { kind, strategy } = this.#setup;
    // A change of followed configuration can restart the stable revision instead.
    if (faultOf(image) === 'refused' && this.#setup.config === 'generated') return;
    if (strategy === 'recreate' || (kind === 'StatefulSet' && this.commit.replicas === 1)) this.#stopPods();
  }

  #released(step: Step & { readonly do: 'release' }, release: number): Commit {
    const { commit } = this;
    const port = step.with === 'port' || step.with === 'portNumber' ? 8080 + release : commit.port;
    // Without automatic rollback, a new `targetPort` applies to all pods, as in Kubernetes.
    const keepsPorts = this.#setup.strategy !== 'plain';
    // A tool that prunes at once would delete the service that the stable revision calls.
    const kept = this.#setup.tool === 'gitOps' ? commit.backends : [];
    return {
      ...{
        ...commit,
        release,
        port,
        image: `web:${release}-${port}${step.crashes ? '-crash' : step.fault ? `-${step.fault}` : ''}`,
      },
      hasAdminHost: false,
      routing: step.crashes && (step.with === 'path' || step.with === 'prefix') ? step.with : undefined,
      ...(keepsPorts && step.with === 'portName' && { portName: `web${release}` }),
      ...(keepsPorts && step.with === 'portNumber' && { portName: '' }),
      ...(this.#setup.hasMigration && { migration: `${release}${step.failsMigration ? '-crash' : ''}` }),
      ...(step.with === 'config' && { config: `c${release}` }),
      ...(step.with === 'backend' && this.#setup.hasBackend && { backends: [...kept, `cache${release}`] }),
    };
  }

  #lastSuccess(): Commit {
    const { aborted, established } = this.invariants;
    const isGood = (commit: Commit): boolean =>
      established.has(commit.release) && !aborted.has(commit.release) && !isBroken(commit);
    return this.#withBackends(this.#commits.findLast(isGood) ?? this.commit);
  }

  /** An earlier commit that deletes nothing that the serving release needs. */
  #withBackends(good: Commit): Commit {
    const added = this.commit.backends.filter((name) => this.#setup.tool === 'gitOps' && !good.backends.includes(name));
    return { ...good, backends: [...added, ...good.backends], hasDatabase: this.commit.hasDatabase };
  }

  async #deploy(
    commit: Commit,
    options: { readonly wait?: boolean; readonly isPartial?: boolean } = {},
  ): Promise<void> {
    const { invariants } = this;
    const isTimed = this.#setup.strategy === 'timedCanary' && !this.#cluster.hangingImages.has(commit.image);
    const stepMs = isTimed ? timedStepSeconds * 1_000 : Number.POSITIVE_INFINITY;
    if (hasSteps(this.#setup) && commit.release > 1 && commit.release === this.#counter)
      invariants.unapproved.set(commit.release, this.#cluster.world.nowMs + stepMs);
    this.commit = commit;
    this.#commits.push(commit);
    this.hasDrifted = false;
    this.#changeTemplate(commit.image);
    if (sitePods(this.#cluster).length === 0) this.#stopPods();
    const assume = [commit.image, `migrate:${commit.migration}`].filter(isFailing).map((image) => `${image}=never`);
    // No program runs in a plan, so it cannot know which configuration is bad.
    if (!commit.config.endsWith('crash')) this.planFlags = () => ({ ...this.tool.filesOf(commit), assume });
    // The file does not say that the site depends on its backends, so the user deploys a new one with it.
    if (options.isPartial && commit.backends.every((name) => this.#cluster.get(resources.deployments, name)))
      await this.#stack.deploySite(commit, options);
    else await this.tool.deploy(commit, options);
    if (this.#setup.tool === 'stack') await this.#stack.checkHistory(commit);
  }

  async #rollBack(): Promise<void> {
    this.#changeTemplate(undefined);
    if (sitePods(this.#cluster).length === 0) this.#stopPods();
    const target = await this.#stack.rollBack(this.commit);
    if (target === undefined) return;
    this.commit = target;
    this.hasDrifted = false;
  }

  /** The new pods answer no request, the clients and the rollout pause, and the pods are replaced before they recover. */
  async #hangThroughPause(commit: Commit): Promise<void> {
    const [cluster, { image }] = [this.#cluster, commit];
    const isServed = this.invariants.presentOutage === undefined;
    cluster.recentTraffic = { image, requests: 0 };
    await this.#deploy(commit, { wait: false });
    await cluster.world.runFor(settleMs);
    cluster.recentTraffic = undefined;
    await cluster.world.runFor(settleMs);
    for (const paused of [true, false]) {
      const contentType = 'application/merge-patch+json';
      await cluster.client.json({ method: 'PATCH', path: this.#path, contentType, body: { spec: { paused } } });
      await cluster.world.runFor(5_000);
    }
    for (const pod of sitePods(cluster).filter(({ spec }) => isServed && releaseOf(spec) === commit.release))
      await cluster.client.json({ method: 'DELETE', path: pathOfObject({ ...pod }) });
    await cluster.world.runFor(settleMs);
    if (isServed && sitePods(cluster).every(({ spec }) => releaseOf(spec) === commit.release))
      throw new Violation('served', `${image} has all pods, but has answered no request`);
    cluster.recentTraffic = { image, requests: 10 };
  }

  async #create(body: ManifestObject): Promise<void> {
    await this.#cluster.client.json({ method: 'POST', path: pathOfObject(body).replace(/\/[^/]*$/, ''), body });
  }

  /** As `kubectl replace` and Terraform do, this removes the annotations that controllers have added. */
  async #replace(): Promise<void> {
    if (this.hasDrifted) return await this.#deploy(this.commit);
    const { annotations = {}, labels } = workloadOf(this.#cluster, this.#setup)?.metadata ?? {};
    const file = manifests(this.#setup, this.commit).find((each) => pathOfObject(each) === this.#path);
    const own = Object.fromEntries(Object.entries(annotations).filter(([key]) => key.startsWith('kubectl.')));
    const metadata = { name: 'web', labels, annotations: { ...file?.metadata.annotations, ...own } };
    await this.#cluster.client.json({ method: 'PUT', path: this.#path, body: { ...file, metadata } });
  }

  async #decide(action: 'promote' | 'abort'): Promise<void> {
    const { client, world } = this.#cluster;
    const { aborted, established, unapproved } = this.invariants;
    const seen = await readRollout(client, web);
    const release = releaseOf(seen.replicaSet?.spec.template?.spec);
    try {
      await actOnRollout(client, web, action, seen);
    } catch (error) {
      const { message } = error as Error;
      if (action === 'abort' && this.invariants.openRelease !== undefined && !message.includes('already rolled back'))
        throw new Violation('openSteps', `the abort is refused: ${message}`);
      return this.tool.terminal.error(message);
    }
    if (action === 'promote')
      this.#cluster.hangingImages.delete(seen.replicaSet?.spec.template?.spec?.containers[0]?.image);
    if (action === 'promote') unapproved.delete(release);
    // Without steps, the traffic returns as the pods are replaced.
    else if (!established.has(release))
      aborted.set(release, world.nowMs + (this.invariants.openRelease === release ? 1_000 : settleMs));
  }

  /** As `kubectl rollout undo`. */
  async #undo(): Promise<void> {
    const { template } = history(this.#cluster)[1] ?? {};
    if (template === undefined) return;
    const backend = backendOf(template.spec);
    // A successful deploy has removed the service that this revision calls, so the user would revert the files instead.
    if (backend !== undefined && this.#cluster.get(resources.services, backend) === undefined) return;
    // As in Kubernetes, the next apply would be rejected, because its merge has two ports of one name.
    if (this.#setup.tool !== 'stack' && template.spec?.containers[0]?.ports?.[0]?.containerPort !== this.commit.port)
      return;
    this.invariants.aborted.delete(releaseOf(template.spec));
    this.#changeTemplate(template.spec?.containers[0]?.image);
    this.hasDrifted = true;
    const body = [{ op: 'replace', path: '/spec/template', value: template }];
    const contentType = 'application/json-patch+json';
    await this.#cluster.client.json({ method: 'PATCH', path: this.#path, contentType, body });
  }

  /** The serving release has migrated its data, so the previous one crashes. The user then applies the files again. */
  async #failedUndo(): Promise<void> {
    const cluster = this.#cluster;
    const { spec } = history(cluster)[1]?.template ?? {};
    const image = spec?.containers[0]?.image;
    const started = () => sitePods(cluster).filter((pod) => !waitsForWorkloads(pod));
    const images = () => String([...new Set(started().map((pod) => pod.spec.containers[0]?.image))]);
    const { commit, invariants } = this;
    const haveServed = [releaseOf(spec), commit.release].every((release) => invariants.established.has(release));
    if (!haveServed || this.crashes || !invariants.hasClients || images() !== commit.image || image === commit.image)
      return;
    const files = this.#commits.findLast((each) => each.release === releaseOf(spec));
    // These tools run the earlier migration again, which then fails before the program can.
    if (this.#setup.tool !== 'applySet' && files?.migration !== undefined) {
      cluster.outdatedImage = `migrate:${files.migration}`;
      await this.#deploy(this.#withBackends(files));
    } else {
      cluster.outdatedImage = image;
      await this.#undo();
    }
    await cluster.world.runFor(settleMs);
    if (images() !== commit.image) throw new Violation('served', `the failing ${image} is not rolled back`);
    cluster.outdatedImage = undefined;
    await this.#deploy(commit);
    this.planFlags = undefined;
  }

  #setClients(hasClients: boolean): void {
    this.invariants.hasClients = hasClients;
    this.#cluster.request(hasClients ? backendOfHost(this.#cluster)?.name : undefined);
  }

  /** A start of the whole cluster is no reason to roll a good release back. */
  async #startCluster(): Promise<void> {
    const [cluster, setup] = [this.#cluster, this.#setup];
    const isGood = !this.crashes && !this.hasDrifted && rollbackOf(cluster, setup) === undefined;
    const [oldest] = sitePods(cluster);
    const waited = sitePods(cluster).some(({ spec }) => releaseOf(spec) === this.invariants.openRelease);
    this.#stopPods('untilRestored');
    await cluster.startSlowly(({ spec }) => releaseOf(spec) === releaseOf(oldest?.spec));
    await cluster.world.runFor(settleMs);
    const rollback = rollbackOf(cluster, setup);
    if (isGood && waited && rollback !== undefined) throw new Violation('verdict', `the start caused ${rollback}`);
  }

  async #stopAndStart(step: Step): Promise<void> {
    const { client, world } = this.#cluster;
    const scale = (replicas: number) =>
      client.json({ method: 'PUT', path: `${this.#path}/scale`, body: { spec: { replicas } } });
    this.#stopPods();
    // Without automatic rollback, only the newest template starts again, as in Kubernetes.
    const { spec = { containers: [] } } = workloadOf(this.#cluster, this.#setup)?.spec.template ?? {};
    const fails = this.crashes || isFailing(spec.containers[0]?.image) || this.#cluster.hasBadConfig(spec);
    if (this.#setup.strategy === 'plain' && fails) this.invariants.allow('lasting');
    if (step.do === 'stopStack') {
      await this.#stack.stop();
      if (step.until === 'rollBack') await this.#rollBack();
      return await this.#stack.start();
    }
    await scale(0);
    await world.runFor(5_000);
    await scale(this.commit.replicas);
  }

  async #disrupt(action: 'deletePod' | 'evict' | 'drain', index: number): Promise<void> {
    const { client, world } = this.#cluster;
    const pods = sitePods(this.#cluster);
    const pod = pods[index % pods.length];
    if (pod === undefined || (action === 'drain' && pod.spec.nodeName === undefined)) return;
    if (action === 'deletePod' || !this.#setup.hasBudget) this.#stopPods();
    if (action === 'deletePod') await client.json({ method: 'DELETE', path: pathOfObject({ ...pod }) });
    else if (action === 'evict') await evict(client, pod);
    else {
      const { nodeName } = pod.spec;
      const body = object('berth.dev/v1', 'NodeMaintenance', 'drain', { spec: { nodeName, action: 'Drain' } });
      if (!this.#hasBadConfig) this.planFlags = () => ({ drain: [`node/${nodeName}`] });
      await client.json({ method: 'POST', path: maintenancesPath, body });
      await world.runFor(15_000);
      await client.json({ method: 'DELETE', path: `${maintenancesPath}/drain` });
    }
  }

  async #restore(what: 'workload' | 'namespace'): Promise<void> {
    const { client, moment, world } = this.#cluster;
    const content = what === 'namespace';
    this.#stopPods('untilRestored');
    await client.json({ method: 'DELETE', path: content ? `/api/v1/namespaces/${namespace}` : this.#path });
    await world.runFor(15_000);
    const name = content ? `namespace/${namespace}` : `${this.#setup.kind}/web`;
    const code = await restore(client, this.tool.terminal, [name], { at: String(moment.revision), yes: true, content });
    if (code !== 0) throw new Violation('served', `the restore exits with ${code}`);
  }
}
