import type { NodeSession } from './controller.ts';
import type { NodeLossSettings } from './settings.ts';

/** The grace period of a flapping node grows up to this. */
const flappingGraceMaxMs = 30_000;
/** How long an absence counts after it is over. */
const flappingWindowMs = 600_000;
/** Up to this many restarts of an agent or its machine within the window count as maintenance, not flapping. */
const ordinaryRestarts = 3;
/** The time that an agent has for its restart in an upgrade. Its pods get DNS responses for as long. */
const upgradeGraceMs = 30_000;

/**
 * How long a node can be without a session before it is considered lost. The period doubles each time the node was
 * considered lost and returned soon afterwards, because each false alarm replaces its pods unnecessarily.
 */
export function nodeGraceMs(session: NodeSession, { nodeLossAfterMs }: NodeLossSettings): number {
  const maxMs = Math.max(flappingGraceMaxMs, nodeLossAfterMs);
  let graceMs = nodeLossAfterMs;
  let restarts = 0;
  for (const { durationMs, endMonotonicMs, isRestart } of session.absences ?? []) {
    const isRecent = session.sinceMonotonicMs - endMonotonicMs < flappingWindowMs;
    if (!isRecent || durationMs < graceMs || durationMs > 2 * maxMs) continue;
    if (isRestart) restarts += 1;
    if (!isRestart || restarts > ordinaryRestarts) graceMs = Math.min(2 * graceMs, maxMs);
  }
  return session.isUpgrading ? Math.max(graceMs, upgradeGraceMs) : graceMs;
}
