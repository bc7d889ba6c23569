import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { recordingTerminal } from '../../../test/support/commands/recording-terminal.ts';
import type { ApiClient, ApiRequest } from '../src/client/api-client.ts';
import { type StackLogsOptions, stackLogs } from '../src/stack/stack-logs.ts';

const labels = { 'berth.dev/stack': 'shop', 'berth.dev/service': 'web' };
const at = (hour: number): string => `2026-01-01T0${hour}:00:00Z`;
const log = ['started', 'Error: a.c', 'abc', 'error again', 'done'].map((text, index) => `${at(index + 2)} ${text}\n`);

/** The first kept line is from 02:00, and it is 08:00. */
async function search(options: StackLogsOptions, { createdHour = 2, startHour = 2 } = {}) {
  const state = { running: { startedAt: at(startHour) } };
  const pod = {
    metadata: { name: 'web-1', uid: 'u', labels },
    spec: { containers: [{ name: 'web' }] },
    status: { startTime: at(startHour), containerStatuses: [{ name: 'web', restartCount: 0, state }] },
  };
  const lists: Record<string, readonly object[]> = {
    pods: [pod],
    daemonsets: [{ metadata: { name: 'web', creationTimestamp: at(createdHour) } }],
  };
  const client = {
    withRetries: () => client,
    json: async ({ path }: ApiRequest) => ({ items: lists[path.replace(/.*\//, '')] ?? [], unreachable: [] }),
    text: async () => log[0],
    open: async ({ query }: ApiRequest) =>
      Readable.from(log.filter((line) => line >= `${query?.['sinceTime'] ?? ''}`).slice(-Number(query?.['tailLines']))),
  } as unknown as ApiClient;
  const terminal = recordingTerminal();
  const world = { clock: { wallMs: () => Date.parse(at(8)) } } as never;
  await stackLogs({ client, terminal, stack: 'shop', namespace: 'shop', world }, [], options);
  const { err, out } = terminal.take();
  return { err, lines: out.map((line) => line.replace('web-1 | ', '')) };
}

test.each<[StackLogsOptions, readonly string[]]>([
  [{ since: at(3), until: at(5) }, ['Error: a.c', 'abc']],
  [{ until: '5h' }, ['started']],
  [{ grep: 'ERROR' }, ['Error: a.c', 'error again']],
  [{ grep: 'a.c' }, ['Error: a.c']],
  [{ grep: 'error', tail: 1 }, ['error again']],
  [{ until: at(5), tail: 1 }, ['abc']],
])('%j', async (options, lines) => {
  expect(await search(options)).toEqual({ lines, err: [] });
});

test.each([
  ['a rotated log', at(1), { createdHour: 0, startHour: 0 }, 1],
  ['the expired logs of earlier replicas', at(1), { createdHour: 0 }, 1],
  ['a service that did not exist yet', at(1), {}, 0],
  ['a time that the log covers', at(3), { createdHour: 0, startHour: 0 }, 0],
])('the warning of missing lines for %s', async (_case, since, times, count) => {
  const { err } = await search({ since }, times);
  expect(err).toEqual(Array(count).fill(expect.stringContaining('the kept log of web begins at 202')));
});

test('--since must precede --until', async () => {
  await expect(search({ since: '1h', until: at(3) })).rejects.toThrow('is not before --until');
});
