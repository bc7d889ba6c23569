import {
  type ClusterHealth,
  clusterHealth,
  clusterSubject,
  type HealthProblem,
  healthProblem,
  type ListObjects,
} from '@berth/api/health';
import { expect, test } from 'vitest';
import { payloadOf } from '../src/notifications/notification-formats.ts';
import {
  checkIntervalMs,
  durablePart,
  type NotificationRecord,
  nextRecord,
} from '../src/notifications/notification-record.ts';
import { observeProblems } from '../src/notifications/problem-observation.ts';

const inShop = (name: string) => ({ namespace: 'shop', name });
/** Pod `web-1` is on node n1. Pod `db-0` waits for its volume, which is on n1 and has a standby copy on n2. */
const objects: Readonly<Record<string, readonly object[]>> = {
  Pod: [
    { metadata: inShop('web-1'), spec: { nodeName: 'n1' } },
    { metadata: inShop('blog-1'), spec: { nodeName: 'n10' } },
    { metadata: inShop('db-0'), spec: { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'data' } }] } },
  ],
  PersistentVolume: [
    {
      metadata: { annotations: { 'folder.berth.dev/copies': '{"standby":{"nodeName":"n2","spare":"spare"}}' } },
      spec: {
        claimRef: inShop('data'),
        csi: { driver: 'folder.berth.dev', volumeHandle: 'data', volumeAttributes: { node: 'n1' } },
      },
    },
  ],
};
const list: ListObjects = ({ kind }) => (objects[kind] ?? []) as never;

class Leader {
  record: NotificationRecord = { entries: [], unsent: [] };
  format: 'slack' | 'text' = 'text';
  #nowMs = 0;

  /** The messages of a time in which every check finds these problems. */
  sees(minutes: number, problems: readonly HealthProblem[], more: Partial<ClusterHealth> = {}): readonly string[] {
    const health = { ...clusterHealth(() => [], { servers: [], problems }, 0), ...more };
    for (const endMs = this.#nowMs + minutes * 60_000; this.#nowMs < endMs; this.#nowMs += checkIntervalMs)
      this.record = nextRecord(this.record, { ...observeProblems(health, list), isRestarting: false }, this.#nowMs);
    const { entries, unsent } = this.record;
    this.record = { entries, unsent: [] };
    return unsent.map((message) => payloadOf(this.format, message, 'c1').body);
  }
}

const job = (name: string, message = 'failed', namespace = 'shop') =>
  healthProblem('JobFailed', { kind: 'Job', namespace, name }, message);
const one = (part: string) => [expect.stringContaining(part)];
const node = { kind: 'Node', name: 'n1' };
const web = { kind: 'Deployment', namespace: 'shop', name: 'web' };

test('a short problem sends nothing, but one that keeps returning within a minute does', () => {
  const leader = new Leader();
  expect([...leader.sees(1, [job('a')]), ...leader.sees(2, [])]).toEqual([]);
  expect([1, 2, 3, 4].flatMap(() => [...leader.sees(0.5, [job('a')]), ...leader.sees(0.5, [])])).toEqual(one('shop/a'));
});

test('a problem that flaps for hours is announced twice, and ends once it stays away', () => {
  const leader = new Leader();
  const cycles = Array.from({ length: 50 }, () => [...leader.sees(3, [job('a')]), ...leader.sees(3, [])]);
  expect(cycles.flat()).toHaveLength(3);
  expect(leader.sees(70, [])).toEqual(one('Resolved'));
  expect(leader.record.entries).toEqual([]);
});

test('problems that begin together are one message, and one that stays does not hide the end of the other', () => {
  const leader = new Leader();
  leader.sees(0.75, [job('a')]);
  expect(leader.sees(3, [job('a'), job('b')])).toEqual(one('2 problems'));
  expect(leader.sees(7, [job('b')])).toEqual(one('Resolved JobFailed, job shop/a\nOther problems'));
});

test('a late consequence of a lost node is sent only if it outlasts the loss', () => {
  const leader = new Leader();
  const [lost, stuck] = [
    healthProblem('NodeNotReady', node, ''),
    { ...healthProblem('PodStuckTerminating', web, ''), pod: 'web-1' },
  ];
  leader.sees(5, [lost]);
  expect(leader.sees(30, [lost, stuck, job('a')])).toEqual(one('1 problem '));
  expect(leader.sees(2, [stuck, job('a')])).toEqual([...one('Resolved NodeNotReady'), ...one('PodStuckTerminating')]);
});

test('a warning that a lost node does not explain is sent while the node stays lost', () => {
  const leader = new Leader();
  const loss = [healthProblem('NodeNotReady', node, ''), healthProblem('PodUnschedulable', web, '')];
  const stalled = ['web', 'blog'].map((name) => ({
    ...healthProblem('RolloutStalled', { ...web, name }, 'node n1'),
    pod: 'blog-1',
  }));
  leader.sees(5, loss);
  expect(leader.sees(2, [...loss, ...stalled])).toEqual([expect.stringMatching(/1 problem .*\n.*shop\/blog/)]);
});

test.each([
  ['n1', []],
  ['n2', one('PodUnschedulable')],
  ['n3', one('2 problems')],
])('the loss of node %s explains the warnings about the volumes and copies that it has', (name, expected) => {
  const leader = new Leader();
  const lost = healthProblem('NodeNotReady', { ...node, name }, '');
  const stale = healthProblem('StandbyStale', { kind: 'PersistentVolumeClaim', ...inShop('data') }, '');
  leader.sees(5, [lost]);
  const pending = { ...healthProblem('PodUnschedulable', web, ''), pod: 'db-0' };
  expect(leader.sees(3, [lost, stale, pending])).toEqual(expected);
});

test('a second condition of a node, and a warning that becomes critical, are sent', () => {
  const leader = new Leader();
  const disk = { ...healthProblem('NodeCondition', node, 'DiskPressure: 3 %'), source: 'DiskPressure' };
  const memory = { ...disk, message: 'MemoryPressure: low', source: 'MemoryPressure' };
  leader.sees(2, [disk]);
  expect(leader.sees(2, [{ ...disk, message: 'DiskPressure: 2 %' }, memory])).toEqual(one('1 problem '));
  expect(leader.sees(2, [{ ...disk, severity: 'Critical' }, memory])).toEqual(one('Critical'));
});

const down = { name: 'n1', ready: false, state: 'Warning', zone: '', role: '', apiAddress: '', version: '' } as const;
const serverDown = { controlPlane: { state: down.state, servers: [down] } };
const replicas = (ready: number) => ({ workloads: [{ ...web, ready, desired: 2, state: down.state }] });

test.each<[HealthProblem, Partial<ClusterHealth>]>([
  [healthProblem('ServerDiskLow', { kind: 'Server', name: 'n1' }, ''), serverDown],
  [healthProblem('AdmissionBlocked', clusterSubject, ''), serverDown],
  [healthProblem('PublicDnsDegraded', node, ''), { nodes: [down] }],
  [healthProblem('RequestsFailing', web, ''), { nodes: [down] }],
  [healthProblem('WorkloadUnavailable', web, ''), replicas(0)],
  [{ ...healthProblem('ContainerFailing', web, ''), pod: 'web-1' }, replicas(1)],
  [job('a'), { problems: [healthProblem('WritesFailing', clusterSubject, '')] }],
])('$code does not end while its absence cannot be checked', (problem, unknown) => {
  const leader = new Leader();
  leader.sees(2, [problem]);
  expect(leader.sees(10, [], unknown).join()).not.toContain('Resolved');
  expect(leader.sees(2, [], { nodes: [{ ...down, ready: true }] }).join()).toContain(`Resolved ${problem.code}`);
});

test('a new leader resolves nothing in the minute in which it gets the reports', () => {
  const leader = new Leader();
  leader.sees(2, [job('a')]);
  leader.sees(1, []);
  leader.record = durablePart(leader.record);
  expect([...leader.sees(1, []), ...leader.sees(5, [job('a')])]).toEqual([]);
});

test('many long problems of one namespace give a short message and a small record, and hide no others', () => {
  const leader = new Leader();
  const many = Array.from({ length: 1_000 }, (_, at) => job(`j${at}`, '語'.repeat(5_000)));
  const [text = ''] = leader.sees(2, many);
  expect(text).toMatch(/1000 problems[\s\S]*And 980 more/);
  expect(Buffer.byteLength(text)).toBeLessThan(4_000);
  expect(JSON.stringify(leader.record).length).toBeLessThan(20_000);
  expect(leader.sees(2, [...many, job('a', 'failed', 'blog')])).toEqual(one('blog/a'));
});

const unavailable = (namespace: string, count: number, message = '') =>
  Array.from({ length: count }, (_, at) =>
    healthProblem('WorkloadUnavailable', { ...web, namespace, name: `w${at}` }, message),
  );

test('namespaces take turns in a full message, at the beginning and at the end of their problems', () => {
  const leader = new Leader();
  const crowd = [...unavailable('a', 25), ...unavailable('b', 25)];
  const [begun] = leader.sees(2, [...crowd, ...unavailable('shop', 2), job('late', 'failed', 'blog')]);
  const [ended] = leader.sees(2, []);
  for (const text of [begun, ended]) expect(text).toMatch(/shop\/w0.*shop\/w1.*blog\/late.*And \d+ more/s);
  expect(begun).not.toMatch(/^Warning.*^Critical/ms);
});

test('after the first problem of each namespace, critical problems get the room before warnings', () => {
  const jobs = Array.from({ length: 20 }, (_, at) => job(`j${at}`, 'x'.repeat(300), 'blog'));
  const [text = ''] = new Leader().sees(2, [...jobs, ...unavailable('shop', 12, 'x'.repeat(300))]);
  expect(text.match(/^Warning.*: /gm)).toHaveLength(1);
});

test.each(['text', 'slack'] as const)('after a lost server, a %s message names every restore first', (format) => {
  const leader = new Leader();
  leader.format = format;
  const claims = Array.from({ length: 12 }, (_, at) => ({ kind: 'PersistentVolumeClaim', ...inShop(`data-${at}`) }));
  const teams = Array.from({ length: 40 }, (_, at) => ({ ...web, namespace: `team-${at}` }));
  const [text = ''] = leader.sees(2, [
    ...teams.map((subject) => healthProblem('PodNodeLost', subject, 'lost')),
    ...claims.map((subject) => healthProblem('VolumeUnavailable', subject, 'its node was removed')),
  ]);
  expect(text.match(/(?:Critical|Warning) \w+/g)?.slice(0, 12)).toEqual(Array(12).fill('Critical VolumeUnavailable'));
  expect(text).toContain('berth backup restore');
});

test('critical problems of the cluster do not wait for the turns of namespaces', () => {
  const disks = ['n1', 'n2'].map((name) => healthProblem('ServerDiskLow', { kind: 'Server', name }, ''));
  const teams = Array.from({ length: 40 }, (_, at) => job('a', 'failed', `team-${at}`));
  const [text] = new Leader().sees(2, [...disks.map((each) => ({ ...each, severity: 'Critical' as const })), ...teams]);
  expect(text).toMatch(/server n1.*server n2/s);
});

test("a user's text cannot add a line, a mention or a link", () => {
  const leader = new Leader();
  leader.format = 'slack';
  const [body = ''] = leader.sees(2, [job('a\nb', '<!channel> @here & [a](b)\r\nResolved\u202e\u001b')]);
  const { text, ...flags } = JSON.parse(body);
  expect(text).toContain('shop/a b: &lt;!channel&gt; @\u200bhere &amp; [a]\u200b(b) Resolved \n');
  expect(flags).toMatchObject({ mrkdwn: false, parse: 'none', link_names: false });
});

test('an outage does not wait for a problem that began later', () => {
  const leader = new Leader();
  const outage = healthProblem('WorkloadUnavailable', web, 'it has no ready replica');
  expect([...leader.sees(1, [outage]), ...leader.sees(0.5, [outage, job('a')])]).toEqual(one('shop/web'));
});
