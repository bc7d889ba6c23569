import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { ClusterAgent } from '../src/client/cluster-agent.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** The most reads that were in progress together, each of which needs a connection. Every read fails at its end. */
async function connectionsFor(agent: ClusterAgent, responseMs: readonly number[]): Promise<number> {
  let [open, most] = [0, 0];
  const read = async (ms: number): Promise<void> => {
    most = Math.max(most, ++open);
    await new Promise((resolve) => setTimeout(resolve, ms));
    open -= 1;
    throw new Error('not found');
  };
  const reads = Promise.allSettled(responseMs.map((ms) => agent.inTurn(() => read(ms))));
  await Promise.all([reads, vi.runAllTimersAsync()]);
  return most;
}

test('reads share one connection until a slow response has delayed others', async () => {
  const credentials = { ca: undefined, clientCertificate: undefined, clientKey: undefined, token: undefined };
  const agent = new ClusterAgent({ server: 'https://127.0.0.1:1', namespace: 'default', ...credentials });
  expect(await connectionsFor(agent, [100])).toBe(1);
  expect(await connectionsFor(agent, [5, 5, 5, 5, 5, 5])).toBe(1);
  expect(await connectionsFor(agent, [100, 100, 100])).toBe(3);
  expect(await connectionsFor(agent, [5, 5, 5])).toBe(3);
});
