import { clusterHealth, type HealthResponse, type ServerHealth } from '@berth/api/health';
import { expect, test } from 'vitest';
import type { ApiClient } from '../src/client/api-client.ts';
import { status } from '../src/commands/status.ts';
import { recordingTerminal } from './cluster-fixture.ts';

/** Runs `berth status` on a healthy cluster. A server is written as `ZONE` or `ZONE:ROLE`. */
async function statusOf(serverZones: readonly string[], nodeZones: readonly string[]) {
  const servers = serverZones.map((text, index): ServerHealth => {
    const [zone = '', role = index === 0 ? 'leader' : 'voter'] = text.split(':');
    return { name: `server-${index}`, state: 'Healthy', ready: true, role, zone, apiAddress: '', version: '' };
  });
  const health: HealthResponse = {
    ...{ clusterId: 'test', servedBy: 'server-0', revision: 1, hidden: [] },
    ...clusterHealth(() => [], { servers, problems: [] }, 0),
    zones: nodeZones.map((name) => ({ name, state: 'Healthy', nodes: 1, readyNodes: 1 })),
  };
  const terminal = recordingTerminal();
  const code = await status({ json: async () => health } as unknown as ApiClient, terminal);
  const { out } = terminal.take();
  return { code, verdict: out.at(-1), notes: out.flatMap((line) => /^Note: (.*?),/.exec(line)?.[1] ?? []) };
}

test.each<[string[], string[], string[]]>([
  [['a', 'b', 'a'], ['a', 'b'], ['zone a has 2 of 3 voting servers']],
  [['a', 'a', 'a'], ['a', 'b'], ['zone a has 3 of 3 voting servers']],
  [['a', 'b', 'c', 'a'], [], ['zone a has 2 of 4 voting servers']],
  [['a', 'b:learner', 'c:learner'], [], ['zone a has the only voting server']],
  [['a', 'b', 'c'], ['a', 'b'], []],
  [['a', 'a', 'a'], ['a'], []],
  [['', '', ''], ['a', 'b'], []],
  [['a', 'a:', 'b:'], ['a', 'b'], []],
])('with servers in %j and nodes in %j, the cluster is healthy and the notes are %j', async (servers, nodes, notes) => {
  expect(await statusOf(servers, nodes)).toEqual({ code: 0, verdict: 'The cluster is healthy.', notes });
});
