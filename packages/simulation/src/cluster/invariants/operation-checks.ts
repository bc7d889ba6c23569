import { resources, standbyCondition, standbyGroupCondition } from '@berth/api';
import { awaitsRestore, resumeFailedCondition } from '@berth/api/backup';
import { databaseVolumes } from '../volumes/database.ts';
import type { VolumeWorld } from '../volumes/volume-world.ts';
import type { Expectation } from './convergence.ts';
import type { Observer } from './observer.ts';
import { conditionOf, isActive } from './stored-state.ts';
import type { Problem } from './violation.ts';

/** The longest pause that a scenario allows, the grace of the watchdog, and tolerance. */
const pauseMsMax = 8_000;
/** The time in which a node without faults reports a failed post hook. */
const reportMs = 4_000;

/** A pause ends on time even if the agent dies or stalls, and a pod that cannot be resumed says so. */
export class SuspensionChecks {
  readonly #observer: Observer;
  readonly #world: VolumeWorld;
  readonly #sinceMs = new Map<string, number>();

  constructor(observer: Observer, world: VolumeWorld) {
    this.#observer = observer;
    this.#world = world;
  }

  /** Call periodically. */
  check(): void {
    const { fail, faults, state } = this.#observer;
    for (const { engine, node, writers } of this.#world.disks.values())
      for (const { id, pod, uid } of writers) {
        if (this.#durationOf(`pause ${node} ${id}`, engine.paused.has(id)) > pauseMsMax)
          fail(20, `pod ${pod} has been paused for more than ${pauseMsMax / 1000} s`);
        const stored = engine.frozen.get(id) === 'failed' ? state.podWithUid(uid) : undefined;
        const isHidden =
          stored !== undefined && isActive(stored) && conditionOf(stored, resumeFailedCondition)?.status !== 'True';
        if (this.#durationOf(`hook ${node} ${id}`, isHidden && faults.isQuiet([node])) > reportMs)
          fail(21, `pod ${pod} does not report that its post hook has failed`);
      }
  }

  #durationOf(key: string, holds: boolean): number {
    const { nowMs } = this.#world.network.virtual;
    if (!holds) this.#sinceMs.delete(key);
    else if (!this.#sinceMs.has(key)) this.#sinceMs.set(key, nowMs);
    return nowMs - (this.#sinceMs.get(key) ?? nowMs);
  }
}

/** What operations must not leave behind once all faults have ended. */
export function* operationProblems({ cluster, state }: Expectation): Generator<Problem, void, undefined> {
  for (const { engine, writers } of cluster.environment.volumes?.disks.values() ?? [])
    for (const { id, pod } of writers)
      if (engine.frozen.has(id) || engine.paused.has(id))
        yield { invariant: 20, message: `pod ${pod} stays suspended` };
  for (const pod of state.pods)
    if (isActive(pod) && conditionOf(pod, resumeFailedCondition)?.status === 'True')
      yield { invariant: 20, message: `pod ${pod.metadata.name} still reports that it cannot be resumed` };
  for (const { metadata, status } of [...state.of(resources.backups).list(), ...state.of(resources.restores).list()])
    if (status?.finishedAt === undefined)
      yield { invariant: 20, message: `${metadata.name} stays ${status?.phase}: ${status?.message}` };
  for (const { fileSystems, node } of cluster.environment.volumes?.disks.values() ?? [])
    if (fileSystems.record.conversion !== undefined || fileSystems.attached === undefined)
      yield { invariant: 33, message: `a conversion of ${node} does not end` };
  yield* claimProblems(state);
}

function* claimProblems(state: Expectation['state']): Generator<Problem, void, undefined> {
  const volumes = databaseVolumes(state);
  const nodes = new Set(volumes.map(({ location }) => location.nodeName));
  if (nodes.size > 1) yield { invariant: 18, message: `the claims of the database are on [${[...nodes]}]` };
  for (const { claim, move, obsolete = [], standby, volume } of volumes) {
    const { name } = claim.metadata;
    const reports = (type: string): boolean => conditionOf(claim, type)?.status === 'True';
    const isSwitching = standby?.isFailingOver || standby?.replacement !== undefined;
    if (move || obsolete.length > 0 || isSwitching || awaitsRestore(volume) || awaitsRestore(claim))
      yield { invariant: 20, message: `an operation on claim ${name} does not end` };
    if (standby !== undefined && standby.complete === undefined)
      yield { invariant: 19, message: `claim ${name} gets no standby copy` };
    if (reports(standbyCondition) && standby?.complete === undefined)
      yield { invariant: 21, message: `claim ${name} reports a standby copy that it does not have` };
    if (reports(standbyGroupCondition) && volumes.some((each) => each.standby?.complete === undefined))
      yield {
        invariant: 21,
        message: `claim ${name} reports that its group can fail over, although a copy is missing`,
      };
  }
}
