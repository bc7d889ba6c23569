import type { World } from '@berth/world';
import type { Engine } from '../engine/engine.ts';
import type { NodeFreezer } from '../suspension/host-freezer.ts';
import type { PauseGate } from '../suspension/pause-gate.ts';
import { type HealthChecker, HostHealthChecker } from './health-check.ts';

/** Makes checks wait for the end of a pause. A failure that overlaps a pause or backup hooks does not count. */
export function pauseAwareChecker(
  engine: Pick<Engine, 'exec'>,
  gate: PauseGate,
  world: World,
  freezer?: Pick<NodeFreezer, 'stateOf'>,
): HealthChecker {
  const checker = new HostHealthChecker(gate.around(freezer ? unlessFrozen(engine, freezer) : engine), world);
  return {
    async check(handler, target, timeoutMs) {
      await gate.untilOpen(target.containerId);
      using observer = gate.observe(target.containerId);
      const result = await checker.check(handler, target, timeoutMs);
      return result.ok || !observer.wasSuspended ? result : { ...result, isInconclusive: true };
    },
  };
}

/** The gate knows only Berth's own pauses. A command that starts in a frozen cgroup can block the engine. */
function unlessFrozen(engine: Pick<Engine, 'exec'>, freezer: Pick<NodeFreezer, 'stateOf'>): Pick<Engine, 'exec'> {
  return {
    async exec(id, request) {
      // A freezer that cannot be read must not fail the check.
      const state = await freezer.stateOf(id).catch(() => undefined);
      if (state === 'frozen' || state === 'freezing') throw new Error('the container is frozen');
      return await engine.exec(id, request);
    },
  };
}
