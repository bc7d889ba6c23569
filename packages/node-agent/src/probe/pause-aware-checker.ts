import type { PauseGate } from '../suspension/pause-gate.ts';
import type { HealthChecker } from './health-check.ts';

/** Makes checks wait for the end of a pause. A failure that overlaps a pause or backup hooks does not count. */
export function pauseAwareChecker(checker: HealthChecker, gate: PauseGate): HealthChecker {
  return {
    async check(handler, target, timeoutMs) {
      await gate.enter(target.containerId);
      using observer = gate.observe(target.containerId);
      const result = await checker.check(handler, target, timeoutMs);
      return result.ok || !observer.wasSuspended ? result : { ...result, isInconclusive: true };
    },
  };
}
