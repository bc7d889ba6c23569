import { resources } from '@berth/api';
import { readRollout } from '@berth/client';
import {
  entrances,
  history,
  isReady,
  looksComplete,
  missingConfig,
  type Outage,
  outageOf,
  releaseOf,
  sitePods,
  workloadOf,
} from './observations.ts';
import { namespace, type ReleaseCluster } from './release-cluster.ts';
import type { Setup } from './sequences.ts';
import { canaryShare } from './shop-files.ts';

export class Violation extends Error {
  readonly invariant:
    | 'served'
    | 'share'
    | 'openSteps'
    | 'kept'
    | 'unchanged'
    | 'planned'
    | 'verdict'
    | 'history'
    | 'rollback'
    | 'stopped'
    | 'oneOff';

  constructor(invariant: Violation['invariant'], text: string) {
    super(`${invariant}: ${text}`);
    this.invariant = invariant;
  }
}

/** Traffic is sampled this long after a change, so that controllers have time for the writes that follow from it. */
const sampleDelayMs = 200;

/** What the user has decided, and the checks that the cluster respects it. */
export class Invariants {
  /** The releases whose first canary step is open, with the virtual time before which it cannot end by itself. */
  readonly unapproved: Map<number, number> = new Map();
  /** The aborted releases, with the time from which they must have no traffic. */
  readonly aborted: Map<number, number> = new Map();
  /** The releases that have had all pods. */
  readonly established: Set<number> = new Set();
  hasClients = true;
  hasClaim = false;
  /** The first outage since this was last cleared, also one that the user chose. */
  outage: Outage | undefined;
  readonly #cluster: ReleaseCluster;
  readonly #setup: Setup;
  #downtime: 'none' | 'gap' | 'untilRestored' | 'lasting' = 'untilRestored';
  #violation: Violation | undefined;

  constructor(cluster: ReleaseCluster, setup: Setup) {
    this.#cluster = cluster;
    this.#setup = setup;
    let isDue = false;
    cluster.core.cache.onChange(({ resource }) => {
      if (resource === resources.deployments.resource) this.#checkCompletion();
      if (isDue) return;
      isDue = true;
      cluster.world.timers.after(sampleDelayMs, () => {
        isDue = false;
        this.#sample();
      });
    });
  }

  get presentOutage(): Outage | undefined {
    const outages = entrances(this.#cluster, this.#setup).map((reached) => outageOf(this.#cluster, reached));
    return outages.find((outage) => outage !== undefined && (this.hasClients || !outage.isGap));
  }

  /** The release in the workload's template, if its first step is open. */
  get openRelease(): number | undefined {
    const release = releaseOf(workloadOf(this.#cluster, this.#setup)?.spec.template.spec);
    return this.#isUnapproved(release) && !this.aborted.has(release) ? release : undefined;
  }

  /**
   * The user chooses downtime. `gap`: no pod is ready for a while. `untilRestored`: any outage that is over when the
   * cluster has settled. `lasting`: any outage, until the site is served again.
   */
  allow(downtime: 'gap' | 'untilRestored' | 'lasting'): void {
    const order = ['none', 'gap', 'untilRestored', 'lasting'];
    if (order.indexOf(downtime) > order.indexOf(this.#downtime)) this.#downtime = downtime;
  }

  /** Throws the first violation so far, or one of the settled cluster. */
  async checkSettled(): Promise<void> {
    const outage = this.presentOutage;
    this.outage ??= outage;
    if (outage !== undefined && this.#downtime !== 'lasting') this.#fail('served', `${outage.text}, and it stays so`);
    const pods = sitePods(this.#cluster);
    const [release = 0, ...others] = new Set(pods.map(({ spec }) => releaseOf(spec)));
    if (outage === undefined && this.hasClients) this.#downtime = 'none';
    if (outage === undefined && others.length === 0) this.established.add(release);
    this.#checkShares();
    this.#checkKept();
    if (pods.some(({ spec }) => releaseOf(spec) === this.openRelease)) {
      const { canAbort, phase } = await readRollout(this.#cluster.client, { namespace, name: 'web' });
      if (!canAbort && phase !== 'rolledBack')
        this.#fail('openSteps', `the rollout is ${phase}, and cannot be aborted`);
    }
    if (this.#violation !== undefined) throw this.#violation;
  }

  #fail(invariant: Violation['invariant'], text: string): void {
    this.#violation ??= new Violation(invariant, `${text} (at ${(this.#cluster.world.nowMs / 1_000).toFixed(1)} s)`);
  }

  #isUnapproved(release: number): boolean {
    return this.#cluster.world.nowMs < (this.unapproved.get(release) ?? 0);
  }

  #sample(): void {
    this.#checkShares();
    const outage = this.presentOutage;
    // The proxy holds the requests for a workload that can be woken.
    if (outage === undefined || (outage.isGap && this.#setup.sleeps)) return;
    this.outage ??= outage;
    if (this.#downtime === 'none' || (this.#downtime === 'gap' && !outage.isGap)) this.#fail('served', outage.text);
  }

  #checkShares(): void {
    if (this.unapproved.size + this.aborted.size === 0) return;
    for (const reached of entrances(this.#cluster, this.#setup))
      for (const [release, own] of Map.groupBy(reached ?? [], ({ pod }) => releaseOf(pod.spec))) {
        const share = Math.round(own.reduce((sum, each) => sum + each.share, 0));
        if (share > 0 && this.#cluster.world.nowMs >= (this.aborted.get(release) ?? Number.POSITIVE_INFINITY))
          this.#fail('share', `the aborted release ${release} gets ${share}%`);
        if (this.#isUnapproved(release) && share > (this.#setup.strategy === 'blueGreen' ? 0 : canaryShare))
          this.#fail('share', `the unapproved release ${release} gets ${share}%`);
      }
  }

  #checkCompletion(): void {
    const workload = workloadOf(this.#cluster, this.#setup);
    if (workload !== undefined && this.openRelease !== undefined && looksComplete(workload))
      this.#fail('openSteps', `release ${this.openRelease} counts as complete`);
  }

  #checkKept(): void {
    const cluster = this.#cluster;
    const claim = cluster.get(resources.persistentVolumeClaims, 'data');
    if (this.hasClaim && (claim === undefined || claim.metadata.deletionTimestamp !== undefined))
      this.#fail('kept', 'the claim of the database is deleted');
    // Against another tool's pruning, only the revisions that run are protected.
    const retained = this.#setup.tool === 'gitOps' ? [] : history(cluster).map(({ template }) => template);
    for (const { spec } of [...sitePods(cluster).filter(isReady), ...retained])
      for (const missing of missingConfig(cluster, spec))
        this.#fail('kept', `release ${releaseOf(spec)} lacks ${missing}`);
  }
}
