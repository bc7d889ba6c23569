// The leader's watch of the requests after a release. A new leader reads the log again, and so needs no stored counts.
import { formatTime } from '@berth/api';
import { ApiFailure, parseTime } from '@berth/api/basics';
import { watchedRelease } from '@berth/api/health';
import { isReleaseFinished, isWatching, type StackRelease, type TrafficWatch } from '@berth/api/stack';
import type { DeployContext } from '../cluster/deploy-context.ts';
import { liveServices } from '../cluster/stack-view.ts';
import { nodeAccess } from '../planning/repeated-release.ts';
import { releaseStartedBy } from '../releases/release-submission.ts';
import { type ChangeOf, type StatusPorts, StatusRun } from '../releases/status-run.ts';
import { outsideFault } from './outside-faults.ts';
import { TrafficLog } from './traffic-reading.ts';
import { judgeTraffic } from './traffic-verdict.ts';
import { rollbackCommand, withdraw } from './withdrawal.ts';

export interface TrafficPorts extends StatusPorts<TrafficWatch> {
  /** Its client has the rights of the release's author. */
  readonly context: DeployContext;
  /** The present StackReleases of the stack. A change of them ends `untilChange`. */
  releases(): readonly StackRelease[];
}

type Change = ChangeOf<TrafficWatch>;

/** The requests are watched for this time after the end of a release. */
const trafficWatchMs = 600_000;
/** Most faults show at once, so the log is asked more often in the first minute. */
const pollMs = { first: 2_000, later: 10_000, firstFor: 60_000 };
/** Each look reaches back this much further, because the clock of a node may be behind. */
const overlapMs = 10_000;
/** After another fault has ended, the services have this time to reconnect. */
const recoveryMs = 30_000;
/** A leader that continues this long after the end of the watch only reports, because the stack may have moved on. */
const lateMs = 60_000;
/** The status names this many paths. */
const pathsMax = 3;

/** Continues until the watch has ended. It rejects only if the status cannot be stored. */
export async function watchTraffic(ports: TrafficPorts, release: StackRelease, traffic: TrafficWatch): Promise<void> {
  const run = new WatchRun(ports, release, traffic);
  const { clock } = ports.context.world;
  for (;;) {
    run.change(await run.step());
    if (!isWatching(run.status)) return await run.save({ endedAt: formatTime(clock.wallMs()) });
    await run.save();
    await run.untilChange(clock.wallMs() - run.startMs < pollMs.firstFor ? pollMs.first : pollMs.later);
  }
}

class WatchRun extends StatusRun<TrafficWatch, TrafficPorts> {
  readonly startMs: number;
  readonly #release: StackRelease;
  readonly #log: TrafficLog;
  /** The errors before this time have been judged. */
  #judgedMs = 0;

  constructor(ports: TrafficPorts, release: StackRelease, traffic: TrafficWatch) {
    super(ports, traffic);
    this.#release = release;
    // The time in the status is rounded down.
    this.startMs = (parseTime(release.status?.finishedAt ?? '') ?? 0) + 1_000;
    this.#log = new TrafficLog(ports.context, parseTime(traffic.changedAt) ?? 0);
  }

  async step(): Promise<Change> {
    const { context } = this.ports;
    const { uid = '' } = this.#release.metadata;
    const releases = this.ports.releases();
    const withdrawal = releaseStartedBy(releases, uid);
    if (withdrawal !== undefined) return this.#follow(withdrawal);
    if (watchedRelease(releases)?.metadata.uid !== uid) return { state: 'Superseded', paths: undefined };
    const nowMs = context.world.clock.wallMs();
    // Another release is about to change the stack, or turns out to change nothing.
    if (!releases.every(isReleaseFinished) || nowMs <= this.startMs) return {};
    const isOver = nowMs >= this.startMs + trafficWatchMs;
    try {
      return { state: 'Watching', withdrawal: undefined, ...(await this.#look(nowMs, isOver)) };
    } catch (error) {
      if (this.isDetached) throw error;
      const isRefused = error instanceof ApiFailure && error.code === 403;
      const message = `its requests cannot be read: ${(error as Error).message}`;
      return isOver || isRefused ? { state: 'NotJudged', message } : {};
    }
  }

  #follow(withdrawal: StackRelease): Change {
    const { metadata, status: { message, phase } = {} } = withdrawal;
    const change = { withdrawal: metadata.name };
    if (!isReleaseFinished(withdrawal)) return { ...change, state: 'Withdrawing' };
    if (phase === 'Succeeded') return { ...change, state: 'Withdrawn' };
    const command = rollbackCommand(this.ports.context, this.status);
    return { ...change, state: 'Failing', obstacle: `the rollback has not succeeded: ${message ?? phase}`, command };
  }

  async #look(nowMs: number, isOver: boolean): Promise<Change> {
    const { context } = this.ports;
    const { startMs } = this;
    const untilMs = Math.min(nowMs, startMs + trafficWatchMs);
    const recent = { sinceMs: Math.max(startMs, this.#judgedMs - overlapMs), untilMs };
    if (!isOver && !(await this.#log.hasErrors(recent))) {
      this.#judgedMs = untilMs;
      return {};
    }
    const { release = 0 } = this.#release.status ?? {};
    const { unjudgedBackends = [] } = this.status;
    const judged = async (sinceMs: number) => {
      const reading = await this.#log.read({ sinceMs, untilMs });
      return { ...reading, ...judgeTraffic({ ...reading, release, unjudgedBackends }) };
    };
    const whole = await judged(startMs);
    const fault = whole.failing.length > 0 ? await this.#outsideFault(whole.unreachableNodes) : undefined;
    const calmMs = (fault?.untilMs ?? 0) + recoveryMs;
    const { failing } = fault === undefined ? whole : calmMs < untilMs ? await judged(calmMs) : { failing: [] };
    if (failing.length > 0) {
      // The paths are stored first, because a new leader may find only the withdrawal.
      await this.save({ paths: failing.slice(0, pathsMax) });
      const isLate = nowMs > startMs + trafficWatchMs + lateMs;
      const doubt = fault ? `${fault.text} meanwhile` : isLate ? 'the watch was interrupted' : undefined;
      return await withdraw(context, this.#release, this.status, doubt);
    }
    this.#judgedMs = untilMs;
    if (!isOver) return {};
    const { compared, doubtful, gaps } = whole;
    const [doubt] = [
      ...(fault ? [`requests have failed, but ${fault.text}`] : []),
      ...(doubtful.length > 0 ? ['requests have failed, but only briefly or only for one visitor'] : []),
      ...gaps.map((text) => `the request log is incomplete. ${text.replace(/\.$/, '')}`),
      ...(compared.paths === 0 ? ['no path that worked before it was requested'] : []),
    ];
    if (doubt !== undefined) return { state: 'NotJudged', message: doubt, paths: undefined };
    const message = `${compared.requests} requests for ${compared.paths} of the paths that worked before were compared`;
    return { state: 'Passed', message, paths: undefined };
  }

  async #outsideFault(unreachable: readonly string[]): Promise<ReturnType<typeof outsideFault>> {
    const { context } = this.ports;
    const [live, { nodes }] = await Promise.all([liveServices(context), nodeAccess(context)]);
    const lostNodes = [...unreachable, ...nodes.flatMap(({ name, ready }) => (ready ? [] : name))];
    return outsideFault(this.status, { live, lostNodes, sinceMs: this.startMs });
  }
}
