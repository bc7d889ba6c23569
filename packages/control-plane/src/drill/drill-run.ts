import { formatTime, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { Drill, DrillEffect, DrillStatus } from '@berth/api/drill';
import {
  type BoundedScenario,
  effectText,
  expectNames,
  Observer,
  type Report,
  runScenario,
  ScenarioAborted,
  ScenarioError,
} from '@berth/scenario';
import { messageOf } from '@berth/world';
import { ClusterDriver, type DrillPorts } from './cluster-driver.ts';
import { expectTargets, permittedScenario } from './drill-guards.ts';
import { type DrillCore, finished, writeStatus } from './drill-writes.ts';

/** The runner writes the status at least this often, so that a leader on another server knows that it is alive. */
const heartbeatMs = 3_000;
/** An older drill is rejected, so that none starts by surprise after an outage or a restore. */
const startLimitMs = 60_000;
/** The status keeps this many effects, and each list of the report this many items. The others are dropped. */
const [effectsMax, reportItemsMax] = [50, 500];

/** Runs a new drill to its end, and writes its status. Rejects if the first or the last write fails. */
export async function runDrill(
  core: DrillCore,
  ports: DrillPorts,
  drill: Stored<Drill>,
  signal: AbortSignal,
): Promise<void> {
  const { self, world } = core;
  const now = (): string => formatTime(world.clock.wallMs());
  const failing = new AbortController();
  const effects: DrillEffect[] = [];
  let fields: DrillStatus = {};
  const update = async (changed: DrillStatus): Promise<void> => {
    fields = { ...fields, ...changed };
    const next = (status: DrillStatus) => ({ ...status, ...fields, effects: [...effects], updatedAt: now() });
    if (!(await writeStatus(core, drill, 'Running', next))) throw new ScenarioAborted('the leader has ended the drill');
  };
  const publish = (): void =>
    void update({}).catch((error: unknown) => {
      // A write may fail while the leadership moves. The next one repeats it.
      if (error instanceof ScenarioAborted) failing.abort(error.message);
    });
  let phase: 'Running' | undefined;
  let result: DrillStatus;
  try {
    const scenario = permittedScenario(core.cache, drill);
    const driven = { drill, scenario, update, signal: AbortSignal.any([signal, failing.signal]) };
    const driver = new ClusterDriver(core, ports, driven);
    await expectSafeStart(core, ports, driver, driven);
    const started: DrillStatus = {
      phase: 'Running',
      runner: self.name,
      leaders: [self.name],
      startedAt: now(),
      updatedAt: now(),
    };
    if (!(await writeStatus(core, drill, undefined, () => started))) return;
    phase = 'Running';
    using _heartbeat = world.timers.every(heartbeatMs, publish);
    const report = await runScenario(driver, scenario, {
      abortsOnFailedCheck: true,
      findings: () => driver.drains.findings,
      onEffect(effect, atMs) {
        effects.push({ number: (effects.at(-1)?.number ?? 0) + 1, atMs: Math.round(atMs), text: effectText(effect) });
        if (effects.length > effectsMax) effects.shift();
        publish();
      },
    });
    result = resultOf(report);
  } catch (error) {
    const message = messageOf(error);
    if (error instanceof ScenarioError) result = { phase: 'Rejected', message };
    else if (phase === undefined) throw error;
    else result = { phase: 'Aborted', grade: 'F', message };
  }
  core.log.info({ drill: drill.metadata.name, phase: result.phase, message: result.message }, 'drill ended');
  await writeStatus(core, drill, phase, finished(world, { ...result, effects }));
}

/** A drill adds no fault to a cluster that already has one. */
async function expectSafeStart(
  { cache, world }: DrillCore,
  ports: DrillPorts,
  driver: ClusterDriver,
  { drill, scenario }: { readonly drill: Stored<Drill>; readonly scenario: BoundedScenario },
): Promise<void> {
  if (world.clock.wallMs() - (parseTime(drill.metadata.creationTimestamp) ?? 0) > startLimitMs)
    throw new ScenarioError('the drill did not start within a minute of its creation');
  expectTargets(cache, scenario);
  const lost = ports.voters().find(({ isReachable }) => !isReachable);
  if (lost !== undefined) throw new ScenarioError(`server ${lost.name} is unreachable, so the quorum is at risk`);
  const observer = new Observer();
  using _observing = await driver.observe((observation) => observer.observe(observation, 0));
  expectNames(scenario, observer.names());
  observer.begin(0);
  const unhealthy = observer.measurements(0).workloads.find(({ openSinceMs }) => openSinceMs !== undefined);
  if (unhealthy !== undefined) throw new ScenarioError(`${unhealthy.id} is not healthy before the first step`);
}

function resultOf(report: Report): DrillStatus {
  const { findings, grade } = report;
  const isAborted = findings.some(({ check }) => check === 'aborted');
  const shortened = Object.entries(report).map(([name, value]) => [
    name,
    Array.isArray(value) ? value.slice(0, reportItemsMax) : value,
  ]);
  return {
    phase: isAborted ? 'Aborted' : grade === 'A' || grade === 'B' ? 'Passed' : 'Failed',
    grade,
    message: (findings.find(({ severity }) => severity === 'failure') ?? findings[0])?.message ?? 'all checks hold',
    report: Object.fromEntries(shortened),
  };
}
