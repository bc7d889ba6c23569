import { expect, test } from 'vitest';
import { SessionDirectory } from '../../src/cluster/session-directory.ts';

function openDirectory() {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs, wallMs: () => clock.nowMs };
  const directory = new SessionDirectory(clock);
  const changes: string[] = [];
  directory.onChange((nodeName) => void changes.push(`${nodeName} ${directory.get(nodeName)?.connected}`));
  return { clock, directory, changes };
}

const n1 = { nodeName: 'n1', connected: true };

test('no node is known at the start of a leadership term', () => {
  const { directory } = openDirectory();
  expect(directory.get('n1')).toBeUndefined();
  directory.update('s1', [n1]);
  directory.clear();
  expect(directory.get('n1')).toBeUndefined();
});

test('a node that moves from one server to another is never disconnected', () => {
  const { clock, directory, changes } = openDirectory();
  directory.update('s1', [n1]);
  clock.nowMs = 100;
  directory.update('s2', [n1]);
  directory.update('s1', [{ nodeName: 'n1', connected: false }]);
  expect(directory.get('n1')).toEqual({ connected: true, sinceMonotonicMs: 0 });
  expect(changes).toEqual(['n1 true']);
});

test('a node is disconnected from the end of its last session', () => {
  const { clock, directory, changes } = openDirectory();
  directory.update('s1', [n1]);
  clock.nowMs = 500;
  directory.update('s1', [{ nodeName: 'n1', connected: false }]);
  clock.nowMs = 900;
  directory.update('s1', [{ nodeName: 'n1', connected: false }]);
  expect(directory.get('n1')).toEqual({ connected: false, sinceMonotonicMs: 500 });
  expect(changes).toEqual(['n1 true', 'n1 false']);
});

test('a session that is missing from a full report has ended', () => {
  const { directory } = openDirectory();
  directory.replace('s1', [n1, { nodeName: 'n2', connected: true }]);
  directory.replace('s1', [{ nodeName: 'n2', connected: true }]);
  expect(directory.get('n1')?.connected).toBe(false);
  expect(directory.get('n2')?.connected).toBe(true);
});

test('the connected period lasts from the first session until the last one ends', () => {
  const { clock, directory } = openDirectory();
  expect(directory.connectedSinceMs).toBeUndefined();
  clock.nowMs = 100;
  directory.update('s1', [n1]);
  clock.nowMs = 200;
  directory.update('s2', [{ nodeName: 'n2', connected: true }]);
  directory.lose('s1');
  expect(directory.connectedSinceMs).toBe(100);
  directory.lose('s2');
  expect(directory.connectedSinceMs).toBeUndefined();
  clock.nowMs = 900;
  directory.update('s2', [n1]);
  expect(directory.connectedSinceMs).toBe(900);
});

test('losing a server disconnects its agents, except those that have moved', () => {
  const { directory } = openDirectory();
  directory.replace('s1', [n1, { nodeName: 'n2', connected: true }]);
  directory.update('s2', [n1]);
  directory.lose('s1');
  expect(directory.get('n1')?.connected).toBe(true);
  expect(directory.get('n2')?.connected).toBe(false);
});

test('a leader is isolated when a node returns twice without a report, and no other session is reported', () => {
  let isolations = 0;
  const directory = new SessionDirectory({ monotonicMs: () => 0, wallMs: () => 0 }, () => isolations++);
  directory.noteReady('n2');
  directory.update('s1', [n1]);
  directory.noteReady('n2');
  directory.lose('s1');
  directory.noteReady('n1');
  expect(isolations).toBe(0);
  directory.noteReady('n1');
  expect(isolations).toBe(1);
});

test('a node whose only session was on a lost server is marked until it returns', () => {
  const { directory } = openDirectory();
  directory.update('s1', [n1, { nodeName: 'n2', connected: true }]);
  directory.update('s2', [{ nodeName: 'n2', connected: true }]);
  directory.lose('s1');
  expect([directory.get('n1')?.hasLostServer, directory.get('n2')?.hasLostServer]).toEqual([true, undefined]);
  directory.update('s2', [n1]);
  directory.update('s2', [{ nodeName: 'n1', connected: false }]);
  expect(directory.get('n1')).not.toHaveProperty('hasLostServer');
});

test('a node keeps the longer grace period until one of its sessions has been synced', () => {
  const { directory } = openDirectory();
  const ended = { nodeName: 'n1', connected: false };
  directory.update('s1', [n1]);
  directory.lose('s1');
  directory.update('s2', [{ ...n1, isSyncing: true }, ended]);
  expect(directory.get('n1')?.hasLostServer).toBe(true);
  directory.update('s2', [{ ...n1, isSyncing: true }, n1, ended]);
  expect(directory.get('n1')).not.toHaveProperty('hasLostServer');
});
