import { expect, test } from 'vitest';
import type { ApiClient } from '../../src/client/api-client.ts';
import { evaluateLocally } from '../../src/earlier-releases/local-health.ts';

test('the health of a cluster of 0647f38 is evaluated from its lists, and names what was not checked', async () => {
  const servers = { servedBy: 's1', leader: '', reason: 'no quorum', items: [{ name: 's1' }, { name: 's2' }] };
  const json = async ({ path }: { path: string }) => (path === '/berth/v1/servers' ? servers : { items: [] });
  const health = await evaluateLocally({ json } as unknown as ApiClient);
  expect(health.hidden).toEqual(['the state of 2 servers, because s1 does not serve health checks']);
  expect(health.problems.map(({ message }) => message)).toContain('the servers have no leader: no quorum');
});
