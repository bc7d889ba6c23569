import { expect, test } from 'vitest';
import { type MeasuredReach, nothingMeasured } from '../../src/network/endpoint-choice.ts';
import { tickMs } from '../../src/overlay/path-health.ts';
import { ReachTracker } from '../../src/overlay/reach-tracker.ts';

/** A tracker in the zone z0. Its peers are named `ZONE/NUMBER`, and reply before the next tick. */
class Fleet {
  readonly changes: MeasuredReach[] = [];
  probed: string[] = [];
  isCut: (name: string) => boolean = () => false;
  hasAgent: (name: string) => boolean = () => true;
  roundTripsMs: Record<string, number> = {};
  readonly #replies: (() => void)[] = [];
  readonly tracker = new ReachTracker({
    probe: (name) => this.#probe(name),
    probeOnce: (name) => this.#probe(name),
    probeMachine: (name) => {
      if (!this.isCut(name)) this.#replies.push(() => this.tracker.machineAnswered(name));
    },
    onChange: (measured) => this.changes.push(measured),
  });

  constructor(zones: number, size: number, unprobed = '') {
    const peers = Array.from({ length: zones * size }, (_, at) => {
      const zone = `z${at % zones}`;
      const name = `${zone}/${Math.floor(at / zones)}`;
      return { name, zone, isProbed: name !== unprobed };
    });
    this.tracker.setPeers({ name: 'self', zone: 'z0' }, peers);
  }

  #probe(name: string): void {
    this.probed.push(name);
    const ms = this.roundTripsMs[name.split('/')[0] ?? ''];
    if (!this.isCut(name) && this.hasAgent(name)) this.#replies.push(() => this.tracker.answered(name, ms));
  }

  run(seconds: number): { nodes: string[]; zones: string[]; ranking: Record<string, number> } {
    this.probed = [];
    for (let ms = 0; ms < seconds * 1000; ms += tickMs) {
      for (const reply of this.#replies.splice(0)) reply();
      this.tracker.tick(new Set());
    }
    const { unreachableNodes, unreachableZones, zoneRoundTripsMs } = this.changes.at(-1) ?? nothingMeasured;
    return {
      nodes: [...unreachableNodes].sort(),
      zones: [...unreachableZones],
      ranking: Object.fromEntries(zoneRoundTripsMs),
    };
  }
}

test('among 1,200 nodes in 24 zones, a cut and its end are noticed within 4 s, at a small rate of probes', () => {
  const fleet = new Fleet(24, 50);
  fleet.run(100);
  expect(fleet.changes).toEqual([]);
  expect(fleet.probed.length / 100).toBeLessThan(100);
  fleet.isCut = (name) => !name.startsWith('z0/');
  const { nodes, zones } = fleet.run(4);
  expect([nodes.length, zones.length]).toEqual([1150, 23]);
  fleet.run(100);
  expect(fleet.probed.length / 100).toBeLessThan(100);
  fleet.isCut = (name) => name === 'z5/7';
  expect(fleet.run(4)).toMatchObject({ nodes: ['z5/7'], zones: [] });
});

test('the loss of the two sampled nodes does not count against their zone', () => {
  const fleet = new Fleet(24, 50);
  const lost: string[] = [];
  fleet.isCut = (name) => lost.includes(name);
  for (let round = 0; round < 4; round++) {
    fleet.run(4);
    const counts = Map.groupBy(
      fleet.probed.filter((name) => name.startsWith('z1/') && !lost.includes(name)),
      String,
    );
    lost.push(...[...counts].filter(([, probes]) => probes.length >= 4).map(([name]) => name));
    expect(fleet.run(4).nodes).toEqual(lost.toSorted());
  }
  expect(lost).toHaveLength(8);
  expect(fleet.changes.flatMap(({ unreachableZones }) => [...unreachableZones])).toEqual([]);
});

test('the last node of a zone is never unreachable', () => {
  const fleet = new Fleet(2, 50);
  fleet.isCut = (name) => name.startsWith('z1/') && name !== 'z1/31';
  expect(fleet.run(30).nodes).toHaveLength(49);
  expect(fleet.changes.filter(({ unreachableNodes }) => unreachableNodes.has('z1/31'))).toEqual([]);
});

test('an agent that starts during a cut avoids nothing at first, and never a node that it cannot probe', () => {
  const fleet = new Fleet(3, 2, 'z2/0');
  fleet.isCut = () => true;
  expect(fleet.run(2).nodes).toEqual([]);
  expect(fleet.run(2)).toMatchObject({ nodes: ['z0/0', 'z0/1', 'z1/0', 'z1/1', 'z2/1'], zones: ['z1'] });
  fleet.tracker.setPeers({ name: 'self', zone: 'z0' }, []);
  expect(fleet.run(0)).toMatchObject({ nodes: [], zones: [] });
});

test('a node whose machine answers may be without its agent for a minute, each time', () => {
  const fleet = new Fleet(2, 1);
  for (const hasAgent of [false, true, false]) {
    fleet.hasAgent = () => hasAgent;
    fleet.run(55);
  }
  expect(fleet.changes).toEqual([]);
  expect(fleet.run(15).nodes).toEqual(['z0/0', 'z1/0']);
});

test('the ranking changes only after an advantage of 20 % has lasted 30 s', () => {
  const fleet = new Fleet(3, 2);
  const after = (seconds: number, z1: number, z2: number) => {
    fleet.roundTripsMs = { z1, z2 };
    return fleet.run(seconds).ranking;
  };
  expect(after(6, 100, 150)).toEqual({ z1: 100, z2: 150 });
  after(300, 100, 85);
  for (const ms of [70, 150, 70]) after(20, 100, ms);
  expect(fleet.changes).toHaveLength(1);
  expect(after(15, 100, 70)).toEqual({ z1: 100, z2: 70 });
  // Zones that have become equally near share the traffic again.
  expect(after(35, 72, 70)).toEqual({ z1: 72, z2: 70 });
});
