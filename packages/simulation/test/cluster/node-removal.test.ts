import { removeAfterAnnotation, resources } from '@berth/api';
import { SeededRandom, VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { Cluster } from '../../src/cluster/hosts/cluster.ts';
import { Observer } from '../../src/cluster/invariants/observer.ts';
import { Network } from '../../src/cluster/machine/network.ts';
import { plainSettings } from '../../src/cluster/scenario/scenario.ts';

const context = { requester: { user: 'admin', groups: ['system:masters'] }, cause: 'user:admin' };

test.each([1, 2])(
  'a lost node is removed on time although leaders die, and a lost zone stays (seed %i)',
  async (seed) => {
    // The nodes 1 and 3 are in one zone, and 2 and 4 in the other.
    const settings = { ...plainSettings, servers: 3, nodes: 4, zones: 2 };
    const virtual = new VirtualWorld({ seed });
    const observer = new Observer(virtual, settings, { traces: false });
    const network = new Network(virtual, new SeededRandom(seed, 'network'), settings);
    const cluster = new Cluster({
      virtual,
      network,
      scenario: { seed, settings, steps: [] },
      observer,
      volumes: undefined,
    });
    const nodes = () => observer.state.of(resources.nodes).list();
    const summary = () =>
      nodes().map(
        ({ metadata, status }) =>
          `${metadata.name} ${status?.conditions?.find(({ type }) => type === 'RemovalBlocked')?.reason}`,
      );
    await virtual.run(cluster.form());
    await virtual.runFor(10_000);
    const lost = cluster.nodes.slice(1);
    for (const node of lost) node.kill();
    await virtual.runFor(10_000);
    // The simulated agents have no such flag.
    const value = { metadata: { annotations: { [removeAfterAnnotation]: '2m' } } };
    for (const { host } of lost) {
      const { process, running } = cluster.leader ?? {};
      await virtual.run(
        process?.later(0, () =>
          running?.core.registry.patch(
            resources.nodes,
            { name: host.name },
            'object',
            { type: 'merge', value },
            context,
          ),
        ) ?? Promise.resolve(undefined),
      );
    }
    for (let round = 0; round < 2; round++) {
      const { leader } = cluster;
      leader?.kill();
      await virtual.runFor(10_000);
      leader?.start();
      await virtual.runFor(10_000);
    }
    await virtual.runFor(65_000);
    expect(summary()).toEqual(['node-1 undefined', 'node-2 ZoneLost', 'node-3 RemovalScheduled', 'node-4 ZoneLost']);
    await virtual.runFor(15_000);
    expect(summary()).toEqual(['node-1 undefined', 'node-2 ZoneLost', 'node-4 ZoneLost']);
    expect([...observer.state.internalKeys]).toContain('/berth/names/struck/node/node-3');
    cluster.nodes[0]?.kill();
  },
);
