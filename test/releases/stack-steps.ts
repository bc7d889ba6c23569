import { type Pod, resources, type Stored } from '@berth/api';
import {
  createOneOff,
  liveServices,
  manifestOf,
  resolveService,
  stackReleases,
  startServices,
  stopServices,
} from '@berth/stack';
import { rollBackStack } from '../../packages/cli/src/stack/stack-rollback.ts';
import { type DeployingTool, pathOfObject, timeoutSeconds } from './deploying-tool.ts';
import { type Invariants, Violation } from './invariants.ts';
import { entrances, releaseOf, sitePods } from './observations.ts';
import type { ReleaseCluster } from './release-cluster.ts';
import type { Setup } from './sequences.ts';
import { type Commit, isBroken } from './shop-files.ts';

const waiting = { wait: true, timeoutSeconds };
const imageOf = ({ spec }: Pod): string => spec.containers[0]?.image ?? '';

/** The commands that only a stack has, each with the checks of what it promises. */
export class StackSteps {
  readonly #cluster: ReleaseCluster;
  readonly #tool: DeployingTool;
  readonly #invariants: Invariants;
  /** By the number of its record. */
  readonly #commits = new Map<number, Commit>();

  constructor(cluster: ReleaseCluster, tool: DeployingTool, invariants: Invariants) {
    this.#cluster = cluster;
    this.#tool = tool;
    this.#invariants = invariants;
  }

  /** Call this after each deploy. Only a release that works and was approved may count as served. */
  async checkHistory(deployed: Commit): Promise<void> {
    const releases = await this.#releases();
    this.#commits.set(releases.at(-1)?.number ?? 0, deployed);
    for (const { number, result } of releases) {
      const commit = this.#commits.get(number);
      if (result !== 'served' || commit === undefined) continue;
      if (isBroken(commit) || this.#cluster.world.nowMs < (this.#invariants.unapproved.get(commit.release) ?? 0))
        throw new Violation('history', `release ${number} with ${commit.image} counts as served`);
    }
  }

  /** Returns the commit that is deployed afterwards, or undefined if there was nothing to return to. */
  async rollBack(present: Commit): Promise<Commit | undefined> {
    const before = await this.#releases();
    const known = this.#placedPods();
    const started = new Map<string, Stored<Pod>>();
    using _watch = this.#cluster.core.cache.onChange(() => {
      for (const [uid, pod] of this.#placedPods()) if (!known.has(uid)) started.set(uid, pod);
    });
    let code: number;
    try {
      code = await rollBackStack(this.#tool.stackContext, {
        ...waiting,
        dryRun: false,
        accept: ['lost-host', 'lost-protection', 'earlier-secret'],
      });
    } catch (error) {
      const others = before.filter(({ number }) => this.#commits.get(number)?.release !== present.release);
      if (others.some(({ result }) => result === 'served') || !String(error).includes('no earlier release'))
        throw error;
      return undefined;
    }
    const newest = (await this.#releases()).at(-1);
    const target = this.#commits.get(newest?.rollbackOf ?? newest?.number ?? 0);
    if (target === undefined || isBroken(target)) throw new Violation('rollback', `it returns to ${target?.image}`);
    const unmigrated = [...this.#commits.values()].filter(({ migration }) => migration?.endsWith('crash'));
    for (const pod of started.values()) {
      const hasRun = [...known.values()].some((each) => imageOf(each) === imageOf(pod));
      if (imageOf(pod).startsWith('migrate') || (!hasRun && unmigrated.some(({ image }) => image === imageOf(pod))))
        throw new Violation('rollback', `it has started ${imageOf(pod)}`);
    }
    if (code === 1 || code === 3) throw new Violation('rollback', `it exits with ${code}`);
    const other = sitePods(this.#cluster).find(({ spec }) => releaseOf(spec) !== target.release);
    if (code === 0 && other) throw new Violation('rollback', `it has succeeded, but ${imageOf(other)} still runs`);
    await this.checkHistory(target);
    return target;
  }

  /** Deploys only the site, from files in which the other services have changed too. */
  async deploySite(commit: Commit, options: { readonly wait?: boolean }): Promise<void> {
    const others = (): string =>
      this.#cluster
        .list(resources.deployments)
        .flatMap(({ metadata: { generation, name, uid } }) => (name === 'web' ? [] : `${name} ${uid} ${generation}`))
        .join();
    const before = others();
    await this.#tool.deploy({ ...commit, changesBackends: true }, { ...options, services: ['web'] });
    if (others() !== before) throw new Violation('unchanged', `the other services were ${before}, and are ${others()}`);
    const job = this.#cluster.get(resources.jobs, 'migrate')?.spec;
    const runs = job?.completions === 1 && job.template.spec?.containers[0]?.image === `migrate:${commit.migration}`;
    if (commit.migration !== undefined && !runs) throw new Violation('served', `${commit.image} skips its migration`);
  }

  /** No pod runs afterwards, although clients may still send requests. */
  async stop(): Promise<void> {
    await stopServices(this.#tool.stackContext, [], { timeoutMs: 120_000 });
    await this.#cluster.world.runFor(20_000);
    const running = this.#cluster.list(resources.pods).find(({ status }) => status?.phase === 'Running');
    if (running !== undefined) throw new Violation('stopped', `${imageOf(running)} runs`);
  }

  async start(): Promise<void> {
    await startServices(this.#tool.stackContext, [], { timeoutMs: 0, wait: false });
  }

  /** A one-off container has the code of a release that gets requests, and gets none itself. */
  async run(setup: Setup): Promise<void> {
    const [cluster, context] = [this.#cluster, this.#tool.stackContext];
    const reached = () => entrances(cluster, setup).flatMap((each) => each ?? []);
    const serving = reached().flatMap(({ pod, share }) => (share > 0 ? imageOf(pod) : []));
    const service = resolveService(context, await liveServices(context), 'web');
    const own = await createOneOff(context, service, { command: ['report'] });
    const isUnapproved = releaseOf(own.spec) === this.#invariants.openRelease;
    if (
      isUnapproved ||
      (this.#invariants.presentOutage === undefined && serving.length > 0 && !serving.includes(imageOf(own)))
    )
      throw new Violation('oneOff', `it runs ${imageOf(own)}, but ${serving} serves`);
    await cluster.world.runFor(5_000);
    if (reached().some(({ pod }) => pod.metadata.uid === own.metadata.uid))
      throw new Violation('oneOff', 'it gets requests');
    await cluster.client.json({ method: 'DELETE', path: pathOfObject(manifestOf(own)) });
  }

  #releases(): ReturnType<typeof stackReleases> {
    return stackReleases(this.#tool.stackContext, { dryRun: true });
  }

  #placedPods(): ReadonlyMap<string, Stored<Pod>> {
    const pods = this.#cluster.list(resources.pods).filter(({ spec }) => spec.nodeName !== undefined);
    return new Map(pods.map((pod) => [pod.metadata.uid, pod]));
  }
}
