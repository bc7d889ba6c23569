import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { Violation } from './invariants.ts';
import { history, isReady, releaseOf, rollbackOf, sitePods, workloadOf } from './observations.ts';
import { ReleaseCluster } from './release-cluster.ts';
import { type Sequence, type Setup, type Step, sequences } from './sequences.ts';
import { faultOf } from './shop-files.ts';
import { ShopUser, settleMs } from './shop-user.ts';

const hurriedMs = 2_500;
const deadlineMs = 600_000;

/** Rejects with a `Violation`, whose message has the commands' output and the pods after each step. */
export async function runSequence({ setup, steps }: Sequence): Promise<void> {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'berth-releases-'));
  await using cluster = await ReleaseCluster.open();
  const log: string[] = [];
  const user = new ShopUser(cluster, setup, directory.path, log);
  const last = steps.at(-1);
  const ending: readonly Step[] =
    steps.some((step) => step.do === 'sleep') || (last && isHurried(last)) ? [{ do: 'wake' }] : [];
  try {
    await user.install({
      hasDatabase: steps.some((step) => step.do === 'pruneDatabase'),
      hasAdminHost: setup.strategy === 'rolling' && steps[0]?.do === 'release' && steps[0].hangs === true,
    });
    await cluster.world.runFor(15_000);
    await user.invariants.checkSettled();
    log.length = 0;
    let isSettled = true;
    for (const step of [...steps, ...ending]) {
      log.push(`${Math.round(cluster.world.nowMs / 1_000)} s: ${JSON.stringify(step)}`);
      await runStep({ cluster, setup, user, isSettled }, step).finally(() => log.push(`  ${summaryOf(cluster)}`));
      isSettled = !isHurried(step);
    }
    await checkVerdict({ cluster, setup, user, isSettled });
  } catch (error) {
    if (error instanceof Error) error.message += `\n${log.join('\n')}`;
    throw error;
  }
}

/** Runs the sequence of one seed. A failure is shrunk, and printed with its seed. */
export function checkSeed(seed: number): Promise<void> {
  return fc.assert(fc.property(sequences, runSequence), { seed, numRuns: 1, plugins: [fc.unbiased()] });
}

interface Run {
  readonly cluster: ReleaseCluster;
  readonly setup: Setup;
  readonly user: ShopUser;
  /** Whether the cluster had time to settle after the previous step. */
  readonly isSettled: boolean;
}

function isHurried(step: Step): boolean {
  return step.do === 'release' && step.isHurried === true;
}

async function runStep(run: Run, step: Step): Promise<void> {
  const { cluster, isSettled, setup, user } = run;
  const { invariants } = user;
  const { moment, world } = cluster;
  const wasServed = invariants.presentOutage === undefined;
  const checkRestarts = isSettled && (step.do === 'apply' || step.do === 'replace') ? watchRestarts(run) : undefined;
  invariants.outage = undefined;
  await user.perform(step);
  if (isHurried(step)) return await world.runFor(hurriedMs);
  if (setup.tool === 'gitOps') {
    await world.runFor(10_000);
    await user.tool.deploy(user.commit);
    user.hasDrifted = false;
  }
  await world.runFor(settleMs);
  // Only its deadline shows that such a release has failed. The site must not stay down any longer.
  if (invariants.presentOutage !== undefined && awaitsDeadline(run)) await world.runFor(deadlineMs + settleMs);
  await invariants.checkSettled();
  checkRestarts?.();
  const { outage } = user.invariants;
  if (outage === undefined || !wasServed || !isSettled || user.planFlags === undefined) return;
  const findings = await user.tool.plan(moment, user.planFlags());
  // A warning of a restart does not announce an outage that lasts.
  const isOver = invariants.presentOutage === undefined;
  if (!findings.some(({ check, severity }) => isOver || severity === 'failure' || check === 'routesServed'))
    throw new Violation('planned', `the plan has no finding, but ${outage.text}`);
}

/** Whether automatic rollback has yet to reject a template whose pods do not crash, but never become available. */
function awaitsDeadline({ cluster, setup }: Run): boolean {
  const { image, resources } = workloadOf(cluster, setup)?.spec.template.spec?.containers[0] ?? {};
  // As in Kubernetes, a request that `kubectl rollout undo` has brought back outlasts the next apply of a good image.
  const isFaulty = faultOf(image) !== undefined || resources?.requests?.['memory'] === '900Gi';
  return setup.strategy !== 'plain' && isFaulty && rollbackOf(cluster, setup) === undefined;
}

/** Such a release is rolled back at its deadline, unless it waits for a Job or the site is down without it too. */
async function checkVerdict(run: Run): Promise<void> {
  if (!awaitsDeadline(run)) return;
  const { cluster, setup, user } = run;
  await cluster.world.runFor(deadlineMs + settleMs);
  await user.invariants.checkSettled();
  const wait = workloadOf(cluster, setup)?.status?.conditions?.find(({ type }) => type === 'Waiting');
  if (awaitsDeadline(run) && wait?.reason !== 'Dependencies' && user.invariants.presentOutage === undefined)
    throw new Violation('verdict', `the release is not rolled back, and waits ${wait?.message}`);
}

/** Returns the check that unchanged files have made no revision and replaced no pod. */
function watchRestarts({ cluster, setup, user }: Run): (() => void) | undefined {
  // The manual says that `berth stack deploy` tries a failed service again.
  if (user.hasDrifted || (setup.tool === 'stack' && user.crashes)) return undefined;
  const [revisions, pods] = [history(cluster), sitePods(cluster)];
  // A timed step may end meanwhile, and a workload without clients may fall asleep.
  const keepsPods = user.invariants.hasClients && setup.strategy !== 'timedCanary';
  return () => {
    const added = history(cluster).find(({ name }) => !revisions.some((each) => each.name === name));
    if (added !== undefined) throw new Violation('unchanged', `the revision ${added.name} is new`);
    const uids = new Set(sitePods(cluster).map(({ metadata }) => metadata.uid));
    const stopped = keepsPods && pods.find(({ metadata }) => !uids.has(metadata.uid));
    if (stopped) throw new Violation('unchanged', `the pod ${stopped.metadata.name} was stopped`);
  };
}

function summaryOf(cluster: ReleaseCluster): string {
  const pods = sitePods(cluster).map((pod) => `${pod.metadata.name}${isReady(pod) ? '' : ' (not ready)'}`);
  const revisions = history(cluster).map(({ name, template }) => `${name} (release ${releaseOf(template.spec)})`);
  return `pods: ${pods.join(', ')}; revisions: ${revisions.join(', ')}`;
}
