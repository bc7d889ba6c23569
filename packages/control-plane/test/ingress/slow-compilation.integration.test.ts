import { proxySection } from '@berth/api/ingress';
import { realThread } from '@berth/world';
import { expect, onTestFinished, test } from 'vitest';
import { teamObjects } from '../../../../test/bench/route-cost/team-input.ts';
import { ScriptedAgent } from '../../../../test/support/control-plane/scripted-agent.ts';
import { openTeamCluster } from '../../../../test/support/control-plane/team-cluster.ts';

const networking = '/apis/networking.k8s.io/v1';

test('work that would take years is terminated', () => {
  const spin = (): void => void /^(a+)+$/.test(`${'a'.repeat(60)}b`);
  expect(realThread.runFor(20, spin)).toBe(false);
});

test('during a compilation, a server answers, and tells no agent that it has sent everything', async () => {
  const { runFor } = realThread;
  let isStuck = false;
  realThread.runFor = (_timeoutMs, work) => !isStuck && runFor(60_000, work);
  onTestFinished(() => {
    isStuck = false;
    realThread.runFor = runFor;
  });
  await using cluster = await openTeamCluster();
  await cluster.createNamespace('team');
  await cluster.create(`${networking}/ingressclasses`, {
    metadata: { name: 'team' },
    spec: { controller: 'berth.dev/ingress' },
  });
  for (const { content, name } of teamObjects({ hosts: 400 }))
    await cluster.create(`${networking}/namespaces/team/ingresses`, { ...content, metadata: { name } });
  isStuck = true;
  await cluster.create('/api/v1/namespaces/team/services', {
    metadata: { name: 's0' },
    spec: { ports: [{ port: 80 }] },
  });
  using agent = new ScriptedAgent(
    `127.0.0.1:${cluster.ports[1]}`,
    'n1',
    await cluster.identity('system:node:n1', 'system:nodes'),
  );
  agent.hello({ features: { sections: [proxySection.name] } });
  agent.keepAlive();
  await agent.next('network');
  expect((await cluster.admin.get('/livez')).status).toBe(200);
  await agent.roundTrip();
  expect(agent.received.filter(({ $case }) => $case === 'section' || $case === 'synced')).toEqual([]);
  isStuck = false;
  const { entries } = await agent.next('section');
  expect(entries.filter(({ key }) => key.startsWith('host '))).toHaveLength(800);
  await agent.next('synced');
});
