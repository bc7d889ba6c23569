import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { ControlPlaneMonitor, type ControlPlaneMonitorOptions } from '../../src/health/control-plane-monitor.ts';
import { parseServerOptions, sharedFlags } from '../../src/server-options.ts';

/** The name of a file is its content. */
const flagsOf = (...argv: string[]) => sharedFlags(parseServerOptions(argv, { readFile: (text) => text }));

test('equal effective values are recorded equally', () => {
  expect(flagsOf('--tick', '50ms', '--lost-pod-lifetime', '600s', '--rebalance-every', 'off')).toEqual(flagsOf());
  const profiles = (...list: string[]) => flagsOf('--scheduler-config', `profiles: [${list.join()}]`);
  const [a, b] = ['{ schedulerName: a, strategy: pack }', '{ strategy: spread, schedulerName: b }'];
  expect(profiles(a, b)).toEqual(profiles(b, a));
  expect(profiles(a)).not.toEqual(profiles(a.replace('pack', 'spread')));
});

test('servers that are removed, unreachable or of 0.2.0 do not disagree', async () => {
  const other = flagsOf('--tick', '20ms');
  const records = { s1: flagsOf(), s2: flagsOf('--rebalance-every', '1m'), old: undefined, down: other, gone: other };
  const members = ['s1', 's2', 'old', 'down'].map((name) => ({ name }));
  const kvs = Object.entries(records).map(([name, flags]) => ({
    value: Buffer.from(JSON.stringify({ name, sharedFlags: flags })),
  }));
  const status = () => ({ members, leadership: { kind: 'leader' } });
  const cluster = { self: members[0], store: { status, range: async () => ({ kvs }), txn: async () => ({}) } };
  const { problems } = await new ControlPlaneMonitor({
    ...(cluster as unknown as Pick<ControlPlaneMonitorOptions, 'self' | 'store'>),
    world: realWorld,
    observedProblems: () => [],
    fetchProblems: async ({ name }) => (name === 'down' ? Promise.reject(new Error('timeout')) : []),
  }).check();
  expect(problems).toMatchObject([
    { code: 'ServerUnreachable' },
    { code: 'ServerFlagsDiffer', message: '--rebalance-every is off on s1, 60s on s2' },
  ]);
});
