import { expect, test } from 'vitest';
import { runCommand } from './harness/scenario-commands.ts';

/** Three members, led by the first. The function runs commands of scenarios, and returns what they did about reads. */
function electedCluster(options = ''): (commands: string) => readonly string[] {
  const cluster = runCommand(undefined, `cluster 3 ${options}`.trim());
  const run = (commands: string) => {
    for (const command of commands.split('; ')) runCommand(cluster, command);
    return cluster.trace.splice(0).flatMap((line) => /(?<=^ +(?:-> \d )?)read-.*|VIOLATION.*/.exec(line) ?? []);
  };
  run('campaign 1; stabilize');
  return run;
}

const request = 'read-request term 1 token 1';
const confirm = 'deliver 2>1; deliver 1>3; deliver 3>1';

test('rule 31: the periodic heartbeats of a new leader confirm no read before it has committed an entry', () => {
  const run = electedCluster();
  run('propose 1 acknowledged; deliver 1>2; persist 1; persist 2; deliver 2>1; crash 1; drop 1>*; tick 3 12');
  run('campaign 2; deliver 2>3; deliver 3>2; persist 2; deliver 2>3 vote-request; persist 3; deliver 3>2');
  expect(run('read 2 7; tick 2; deliver 2>3 heartbeat; deliver 3>2 heartbeat-response')).toEqual([]);
  expect(run('stabilize 2,3')).toEqual(['read-ready 7 at 3']);
});

test('rule 32: the response to a round confirms only the reads from before that round', () => {
  const run = electedCluster();
  expect(run('read 1 7; deliver 1>2; read 1 8; tick 1; deliver 2>1')).toEqual(['read-ready 7 at 1']);
});

test('rule 57: a quarantined voter confirms no read', () => {
  const run = electedCluster();
  expect(run('read 1 7; inject 2>1 heartbeat-response term=1 round=2 quarantined=true')).toEqual([]);
  expect(run('deliver 1>3; deliver 3>1')).toEqual(['read-ready 7 at 1']);
});

test.each([
  ['an earlier request', 'deliver 1>2'],
  ['its earlier process', 'drop 1>2; crash 2; restart 2'],
])('a follower ignores the response to %s', (_what, commands) => {
  const run = electedCluster();
  run(`read 2 7; ${confirm}; copy 1>2 read-response; ${commands}; propose 1 newer; run 1 2; read 2 8`);
  expect(run('replay')).toEqual([]);
  expect(run('stabilize')).toContain('read-ready 8 at 2');
});

test('a follower repeats a lost request every second heartbeat, and fails the read after an election timeout', () => {
  const run = electedCluster();
  run('cut 2>1; read 2 7');
  const ticks = Array.from({ length: 10 }, () => run('run 1,2 1').join());
  expect(ticks).toEqual(['', request, '', request, '', request, '', request, '', 'read-failed 7 no-leader']);
});

test('rule 35: a new term also fails the reads that a follower has not sent yet', () => {
  expect(electedCluster()('read 2 7; read 2 8; inject 3>2 heartbeat term=2')).toContain(
    'read-failed 7,8 leader-changed',
  );
});

test('a read does not wait for the responses to a periodic heartbeat', () => {
  expect(electedCluster()('tick 1; drop 1>*; read 1 7; stabilize')).toEqual(['read-ready 7 at 1']);
});

test('a member that knows no leader fails a read at once', () => {
  expect(electedCluster()('crash 2; restart 2; read 2 7')).toEqual(['read-failed 7 no-leader']);
});

test.each([1, 2])('member %i rejects reads beyond the limit until the pending ones are confirmed', (id) => {
  const run = electedCluster('maxPendingReads=2');
  run(`read ${id} 6`);
  expect(run(`read ${id} 7; read ${id} 8`)).toEqual(['read-failed 8 busy']);
  expect(run(`stabilize; read ${id} 9; stabilize`)).toContain('read-ready 9 at 1');
});

test.each([
  ['has reached the limit', 'read 1 6'],
  ['has restarted', 'crash 1; restart 1'],
])('a leader that %s rejects the read of a follower', (_what, commands) => {
  const run = electedCluster('maxPendingReads=1');
  expect(run(`${commands}; read 2 7; deliver 2>1; deliver 1>2`)).toContain('read-failed 7 leader-changed');
});

test('a leader responds to the read of a member that it has removed', () => {
  const run = electedCluster();
  run('read 2 7; keep 2>1; isolate 2; change 1 remove 2; stabilize; heal');
  expect(run('replay; stabilize')).toContain('read-ready 7 at 2');
});
