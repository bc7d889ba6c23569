import type { PlanResult } from '@berth/scenario';
import { useState } from 'react';
import { ApiError, apiRequest } from './api-request.ts';
import { usePermissions } from './permissions.ts';
import { pause, useTask } from './use-task.ts';

/** The body of `POST /berth/v1/plan`, such as `{steps: [{lose: {zone: 'dc-1'}}]}`. */
export interface PlanBody {
  readonly steps: readonly object[];
  /** A user who may plan only in namespaces plans in this one. */
  readonly namespace?: string | undefined;
  readonly eachZone?: boolean;
}

export type Plan =
  | { readonly kind: 'running'; readonly isWaiting: boolean }
  | { readonly kind: 'done'; readonly result: PlanResult }
  | { readonly kind: 'forbidden' }
  | { readonly kind: 'failed'; readonly message: string; retry(): void };

/** A busy server is asked this often, and then the plan fails. */
const attemptsMax = 30;
const retryMs = 2_000;

/** Runs a plan on the server, again whenever the body changes. The server stops it when the component is removed. */
export function usePlan(body: PlanBody): Plan {
  const { namespace } = body;
  const [canEverywhere, canHere] = [usePermissions(undefined), usePermissions(namespace)];
  const [round, setRound] = useState(0);
  const [isWaiting, setWaiting] = useState(false);
  const isKnown = canEverywhere !== undefined && canHere !== undefined;
  const mayPlanHere = namespace !== undefined && canHere?.({ verb: 'create', group: 'berth.dev', resource: 'plans' });
  const ownPath = mayPlanHere ? `/apis/berth.dev/v1/namespaces/${encodeURIComponent(namespace)}/plans` : undefined;
  const path = canEverywhere?.({ verb: 'post', path: '/berth/v1/plan' }) ? '/berth/v1/plan' : ownPath;
  const key = isKnown && path !== undefined ? JSON.stringify([round, path, body]) : undefined;
  const task = useTask(key, async (signal) => {
    for (let attempt = 1; ; attempt++) {
      setWaiting(attempt > 1);
      try {
        return await apiRequest<PlanResult>(path ?? '', { method: 'POST', body, signal });
      } catch (error) {
        if (!(error instanceof ApiError) || error.code !== 429 || attempt >= attemptsMax) throw error;
      }
      await pause(retryMs, signal);
    }
  });
  if (isKnown && path === undefined) return { kind: 'forbidden' };
  if (task.kind === 'running') return { kind: 'running', isWaiting };
  return task.kind === 'done' ? { kind: 'done', result: task.value } : { ...task, retry: () => setRound(round + 1) };
}
