import type { ApiClient, StatusView } from './api-client.ts';
import type { Kubectl } from './kubectl.ts';
import { until } from './waiting.ts';

export interface RefusedWrites {
  /** Names of the objects that the server has said it did not make. */
  readonly names: readonly string[];
  readonly status: StatusView;
}

/** A refusal that is certain must not keep its client waiting. */
const refusalMsMax = 5_000;
const answerTimeoutMs = 15_000;

/**
 * Writes to a server that has lost its quorum until it says so. A write that was on its way at that moment ends as unknown (504); every
 * later one is refused at once (503).
 */
export async function untilWritesRefused(
  server: ApiClient,
  namespace: string,
  withinMs: number,
): Promise<RefusedWrites> {
  const names: string[] = [];
  const refused = await until({
    what: 'the server knows that there is no quorum, and says so at once',
    withinMs,
    async look() {
      const name = `refused-${Math.round(performance.now() * 1000)}`;
      const begin = performance.now();
      const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } };
      const path = `/api/v1/namespaces/${namespace}/configmaps`;
      const answer = await server.ask({ method: 'POST', path, body, timeoutMs: answerTimeoutMs });
      if (answer.code === 503) names.push(name);
      return { ...answer, tookMs: performance.now() - begin };
    },
    isSo: ({ code, tookMs }) => code === 503 && tookMs < refusalMsMax,
  });
  return { names, status: refused.body as StatusView };
}

/** Tries to make a ConfigMap of this name until the servers that are left take writes again. */
export async function untilWriteAcknowledged(kubectl: Kubectl, name: string, withinMs: number): Promise<void> {
  await until({
    what: `the servers acknowledge the ConfigMap ${name}`,
    withinMs,
    look: () => kubectl.attempt(['create', 'configmap', name, '--request-timeout=5s']),
    // A try whose answer was lost may have made it.
    isSo: ({ code, stderr }) => code === 0 || stderr.includes('already exists'),
  });
}
