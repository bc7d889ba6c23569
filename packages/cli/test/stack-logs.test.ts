import { Readable } from 'node:stream';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { type ApiClient, ApiFailure, type ApiRequest } from '../src/client/api-client.ts';
import { type StackLogsOptions, stackLogs } from '../src/stack/stack-logs.ts';

const labels = { 'berth.dev/stack': 'shop', 'berth.dev/service': 'web' };
const at = (second: number, text: string): string => `2026-01-01T00:00:0${second}Z ${text}\n`;

/**
 * The output of `berth stack logs` for a stack with one container, given its restart count at each poll and its logs.
 */
async function printed(
  restarts: readonly number[],
  logs: readonly (() => Readable)[],
  options: StackLogsOptions,
): Promise<{ readonly lines: readonly string[]; readonly asked: readonly ApiRequest['query'][] }> {
  const lines: string[] = [];
  const asked: ApiRequest['query'][] = [];
  let looks = 0;
  const pod = () => ({
    metadata: { name: 'web-1', uid: 'u', labels: { ...labels, 'pod-template-hash': 'h' } },
    spec: { containers: [{ name: 'web' }] },
    status: { containerStatuses: [{ name: 'web', restartCount: restarts[looks++], state: { running: {} } }] },
  });
  const client = {
    withRetries: () => client,
    json: async ({ path }: ApiRequest) => {
      if (!path.endsWith('/pods'))
        return { items: path.endsWith('/daemonsets') ? [{ metadata: { name: 'web' } }] : [] };
      if (looks === restarts.length) throw new ApiFailure(403, 'Forbidden', 'that was all');
      return { items: [pod()] };
    },
    open: async ({ query }: ApiRequest) => {
      asked.push(query);
      return logs[asked.length - 1]?.() ?? Readable.from([]);
    },
  } as unknown as ApiClient;
  const terminal = { line: (text: string) => lines.push(text), style: (_: string, text: string) => text } as never;
  const timers = { ...realWorld.timers, sleep: () => new Promise<void>((resolve) => setImmediate(resolve)) };
  const place = { client, terminal, stack: 'shop', namespace: 'shop', world: { ...realWorld, timers } };
  await stackLogs(place, [], options).catch((error: Error) => expect(error.message).toBe('that was all'));
  return { lines, asked };
}

test('--follow prints the output of a container after it restarts', async () => {
  const logs = [() => Readable.from([at(1, 'first')]), () => Readable.from([at(2, 'second')])];
  const { lines } = await printed([0, 0, 1, 1], logs, { follow: true });
  expect(lines).toEqual(['web-1 | first', 'web-1 | second']);
});

test('--follow prints no line twice if a container has restarted in place before its status shows that', async () => {
  const slow = async function* () {
    yield at(1, 'first');
    for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate);
    yield at(2, 'second');
  };
  const logs = [() => Readable.from(slow()), () => Readable.from([at(1, 'first'), at(2, 'second'), at(3, 'third')])];
  const { lines } = await printed([0, ...Array<number>(20).fill(1)], logs, { follow: true });
  expect(lines).toEqual(['web-1 | first', 'web-1 | second', 'web-1 | third']);
});

test('--follow resumes where it stopped when the connection is lost', async () => {
  const breaking = async function* () {
    yield at(1, 'first');
    throw new Error('aborted');
  };
  const logs = [() => Readable.from(breaking()), () => Readable.from([at(1, 'first'), at(2, 'second')])];
  const { asked, lines } = await printed([0, 0, 0, 0, 0], logs, { follow: true, tail: 5 });
  expect(lines).toEqual(['web-1 | first', 'web-1 | second']);
  expect(asked).toMatchObject([{ tailLines: 5 }, { sinceTime: '2026-01-01T00:00:01.000000000Z' }]);
});
