import {
  clusterHealth,
  type HealthProblem,
  type HealthResponse,
  healthProblem,
  listedProblems,
  type ProblemCode,
} from '@berth/api/health';
import { expect, test } from 'vitest';
import type { ApiClient } from '../src/client/api-client.ts';
import { status } from '../src/commands/status.ts';
import { recordingTerminal } from './cluster-fixture.ts';

const many = (code: ProblemCode, length: number): readonly HealthProblem[] =>
  Array.from({ length }, (_, at) => healthProblem(code, { kind: 'Pod', namespace: 'shop', name: `p${at}` }, code));

const lostServer = [
  ...many('PodNodeLost', 40),
  ...many('QuorumAtRisk', 1),
  ...many('StandbyStale', 8),
  ...many('FailoverBlocked', 7),
  ...many('VolumeUnavailable', 12),
  ...many('NodeNotReady', 1),
];
const actions = [...many('VolumeUnavailable', 12), ...many('NodeNotReady', 1), ...many('FailoverBlocked', 7)];

async function outputFor(problems: readonly HealthProblem[]): Promise<readonly string[]> {
  const health: HealthResponse = {
    ...{ clusterId: 'test', servedBy: 'server-0', revision: 1, hidden: [] },
    ...clusterHealth(() => [], { servers: [], problems }, 0),
    // An earlier server sends another order.
    problems,
  };
  const terminal = recordingTerminal();
  await status({ json: async () => health } as unknown as ApiClient, terminal);
  return terminal.take().out;
}

/** The message of each problem that `berth status` lists, and its counts. */
async function printed(problems: readonly HealthProblem[]): Promise<readonly string[]> {
  return (await outputFor(problems)).flatMap((line) => /^! (?:.*: )?([^;]*)/.exec(line)?.[1] ?? []);
}

test('after the loss of a server, every restore and failover comes first, and only consequences are counted', async () => {
  expect(await printed(lostServer)).toEqual([
    ...actions.map(({ code }) => code),
    'QuorumAtRisk',
    ...Array(5).fill('PodNodeLost'),
    '35 more problems of type PodNodeLost',
    ...Array(5).fill('StandbyStale'),
    '3 more problems of type StandbyStale',
  ]);
});

test('the command of a failover is also the last line', async () => {
  const lost = healthProblem('NodeNotReady', { kind: 'Node', name: 'n1' }, 'it is silent');
  const waiting = { ...lost, severity: 'Critical', action: 'Run "berth node failover n1"' } as const;
  const output = await outputFor([waiting, ...many('PodNodeLost', 3), ...many('QuorumAtRisk', 1)]);
  expect(output.slice(-4)).toEqual([
    expect.stringContaining('QuorumAtRisk'),
    expect.any(String),
    '! 3 more warnings may follow from the loss of a node; -o wide lists all',
    `Begin with node n1. ${waiting.action}`,
  ]);
});

test('a problem that no lost node explains is not counted, nor is one of a newer server', async () => {
  const newer = many('JobFailed', 9).map((problem) => ({ ...problem, code: 'Newer' }));
  expect(await printed([...many('StandbyStale', 8), ...newer])).toHaveLength(17);
});

test('the health model and the short lists of the dashboard have the same order', () => {
  const { problems } = clusterHealth(() => [], { servers: [], problems: lostServer }, 0);
  expect(problems.slice(0, actions.length)).toEqual(actions);
  expect(listedProblems(lostServer, 4)).toEqual(actions);
  expect(listedProblems(lostServer, 30)).toEqual(problems.slice(0, 30));
});
