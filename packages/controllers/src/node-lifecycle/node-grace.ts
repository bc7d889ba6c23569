import type { NodeSession } from '../controller.ts';
import type { NodeLossSettings } from '../settings.ts';

/** The grace period of a flapping node grows up to this. */
const flappingGraceMaxMs = 30_000;
/** Absences count for so long after their end. */
const flappingWindowMs = 600_000;
/** So many restarts of an agent or its machine within the window are maintenance, not flapping. */
const ordinaryRestarts = 3;

/**
 * How long a node may be without a session before it is lost. The period doubles each time that the node was taken for lost and returned soon
 * afterwards, because every such false alarm replaces its pods for nothing.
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
  return graceMs;
}
