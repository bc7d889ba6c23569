import { PolicyResolver, policySectionText } from '@berth/api/network-policy';
import type { ObjectChange } from '@berth/registry';
import { expect, test, vi } from 'vitest';
import { AgentSession } from '../../src/gateway/agent-session.ts';
import { CachedPolicyCluster } from '../../src/policy/cached-policy-cluster.ts';
import { PolicyProvider } from '../../src/policy/policy-provider.ts';
import { VirtualGateway } from './virtual-gateway.ts';

const teams = [0, 1, 2];

/** Each team has a namespace, a policy, and a pod on its own node. */
async function openTeams() {
  const model = await new VirtualGateway([({ cache }) => new PolicyProvider(cache)]).populate(teams.length);
  const path = (team: number) => `networkpolicies.networking.k8s.io/t${team}/p`;
  const steps = {
    label: (team: number, value: number) =>
      model.put(`namespaces/t${team}`, { metadata: { labels: { tier: `${value}` } } }),
    place(team: number, node: number) {
      const spec = { nodeName: `n${node}`, containers: [], volumes: [{ name: 'v', secret: { secretName: 's' } }] };
      return model.put(`pods/t${team}/p`, { spec, status: { phase: 'Running', podIP: `10.128.${node}.${team + 2}` } });
    },
    allow(team: number, value: number) {
      // A rule with many selectors has a group of its own.
      const from = Array(team === 0 ? 9 : 1).fill({ namespaceSelector: { matchLabels: { tier: `${value}` } } });
      return model.put(path(team), { spec: { podSelector: {}, policyTypes: ['Ingress'], ingress: [{ from }] } });
    },
    remove: (team: number, _value: number) => model.put(path(team)),
  };
  for (const team of teams) for (const step of [steps.label, steps.place, steps.allow]) await step(team, team);
  const versions = teams.map((node) => model.observe(`n${node}`, 'policies'));
  await model.untilSynced(teams.length);
  return { model, steps, versions };
}

test('after any changes, each node has the policies that a full computation gives', async () => {
  const { model, steps, versions } = await openTeams();
  const { random } = model.world;
  for (let round = 0; round < 300; round++) {
    for (let count = random.integer(3); count >= 0; count--)
      await Object.values(steps)[random.integer(4)]?.(random.integer(3), random.integer(3));
    await model.world.runFor(100);
    const resolver = new PolicyResolver(new CachedPolicyCluster(model.cache));
    expect(versions.map((own) => policySectionText(own.at(-1)?.entries as never))).toEqual(
      teams.map((node) => policySectionText(resolver.sectionOf(`n${node}`))),
    );
  }
});

test('a changed rule loses its former peers when the cache learns at once of it and of a moved pod', async () => {
  const { model, steps } = await openTeams();
  await steps.allow(0, 1);
  await model.world.runFor(100);
  const [provider, changes] = [new PolicyProvider(model.cache), [] as ObjectChange[]];
  provider.build()('n0');
  using _listener = model.cache.onChange((change) => changes.push(change));
  await steps.allow(0, 2);
  await steps.place(0, 1);
  await model.world.runFor(100);
  // A cache that lists everything again reports the differences afterwards.
  for (const change of changes) provider.concerns(change);
  const peers = [...provider.build()('n1').values()].flatMap((entry) =>
    entry.kind === 'peers' ? entry.addresses : [],
  );
  expect(peers.sort()).toEqual(['10.128.1.3', '10.128.2.4']);
});

test('a policy, a label of a namespace and a Secret cost work only for the nodes that they concern', async () => {
  const { model, steps } = await openTeams();
  using sectionOf = vi.spyOn(PolicyResolver.prototype, 'sectionOf');
  using configChanged = vi.spyOn(AgentSession.prototype, 'configChanged');
  await Promise.all([steps.allow(1, 7), steps.label(2, 8), model.put('secrets/t0/s', {})]);
  await model.world.runFor(100);
  expect(sectionOf.mock.calls.flat().sort()).toEqual(['n1', 'n2']);
  expect(configChanged.mock.contexts).toMatchObject([{ nodeName: 'n0' }]);
});
