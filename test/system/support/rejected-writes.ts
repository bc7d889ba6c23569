import type { ApiClient, StatusView } from './api-client.ts';
import type { Kubectl } from './kubectl.ts';
import { until } from './waiting.ts';

export interface RejectedWrites {
  /** Names of the objects whose creation the server rejected. */
  readonly names: readonly string[];
  readonly status: StatusView;
}

/** A server that knows that it has no quorum must reject writes quickly. */
const rejectionMsMax = 5_000;
const responseTimeoutMs = 15_000;

/**
 * Writes to a server that has lost its quorum until it reports that. A write in flight at that moment has an unknown
 * outcome (504); every later one is rejected at once (503).
 */
export async function untilWritesRejected(
  server: ApiClient,
  namespace: string,
  withinMs: number,
): Promise<RejectedWrites> {
  const names: string[] = [];
  const rejected = await until({
    what: 'the server rejects writes at once for lack of a quorum',
    withinMs,
    async poll() {
      const name = `refused-${Math.round(performance.now() * 1000)}`;
      const begin = performance.now();
      const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } };
      const path = `/api/v1/namespaces/${namespace}/configmaps`;
      const answer = await server.send<StatusView>(path, { method: 'POST', body, timeoutMs: responseTimeoutMs });
      if (answer.status === 503) names.push(name);
      return { ...answer, tookMs: performance.now() - begin };
    },
    condition: ({ status, tookMs }) => status === 503 && tookMs < rejectionMsMax,
  });
  return { names, status: rejected.body };
}

/** Retries creating a ConfigMap until the remaining servers accept writes again. */
export async function untilWriteAcknowledged(kubectl: Kubectl, name: string, withinMs: number): Promise<void> {
  await until({
    what: `the servers acknowledge the ConfigMap ${name}`,
    withinMs,
    poll: () => kubectl.attempt(['create', 'configmap', name, '--request-timeout=5s']),
    // An attempt whose response was lost may have created it.
    condition: ({ code, stderr }) => code === 0 || stderr.includes('already exists'),
  });
}
