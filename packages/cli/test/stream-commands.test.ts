import { Command } from 'commander';
import { expect, test } from 'vitest';
import type { ApiClient, WebSocketRequest } from '../src/client/api-client.ts';
import type { ObjectCommands } from '../src/commands/object-commands.ts';
import { portForward } from '../src/commands/port-forward.ts';
import { streamCommands } from '../src/commands/stream-commands.ts';

const stop = new Error('asked');

/** The command that `berth ARGS` asks the server to run, or its error message. */
async function asked(args: readonly string[], phase = 'Running'): Promise<unknown> {
  const queries: WebSocketRequest['query'][] = [];
  const pod = { metadata: {}, spec: { containers: [{ name: 'first' }] }, status: { phase } };
  const client = {
    namespace: 'default',
    json: async () => pod,
    webSocket: async ({ query }: WebSocketRequest) => {
      queries.push(query);
      throw stop;
    },
  } as unknown as ApiClient;
  const berth = new Command().enablePositionalOptions();
  const terminal = { line: () => undefined, error: () => undefined };
  const withClient = async (use: (client: ApiClient) => Promise<unknown>): Promise<unknown> => use(client);
  streamCommands(berth, { terminal, withClient } as unknown as ObjectCommands);
  const message = await berth.parseAsync(args, { from: 'user' }).catch((error: Error) => error.message);
  return queries[0] ?? message;
}

test.each([
  [['exec', '-c', 'other', 'web', '--', 'ls', '-l']],
  [['exec', 'web', '-c', 'other', '--', 'ls', '-l']],
  [['exec', 'web', '-c', 'other', 'ls', '-l']],
])('berth %j runs "ls -l" in the other container', async (args) => {
  expect(await asked(args)).toMatchObject({ container: 'other', command: ['ls', '-l'] });
});

test.each([
  [
    ['exec', 'web', '--', '-c', '--', 'x'],
    ['-c', '--', 'x'],
  ],
  [
    ['exec', 'web', 'sh', '-c', 'exit 7'],
    ['sh', '-c', 'exit 7'],
  ],
])("berth %j passes the command's flags through", async (args, command) => {
  expect(await asked(args)).toMatchObject({ container: 'first', command });
});

test.each([
  [['exec', 'web', '--colour', '--', 'ls'], 'unknown option --colour: put the command after "--"'],
  [['exec', 'web', '-c', 'other'], 'no command given: put it after "--"'],
  [['cp', '/nowhere', 'web:/tmp'], '/nowhere: no such file or directory'],
])('berth %j fails with a message', async (args, message) => {
  expect(await asked(args)).toBe(message);
});

test('port-forward fails for a pod that is not running', async () => {
  expect(await asked(['port-forward', 'web', ':80'], 'Pending')).toBe('pod web is not running: its phase is Pending');
});

test('port-forward announces nothing if the server refuses the tunnel', async () => {
  const pod = { metadata: {}, spec: { containers: [] }, status: { phase: 'Running' } };
  const client = { json: async () => pod, webSocket: () => Promise.reject(new Error('forbidden')) };
  const terminal = { line: expect.unreachable };
  const forwarding = portForward(client as never, terminal as never, 'web', [':80'], { address: '127.0.0.1' });
  await expect(forwarding).rejects.toThrow('forbidden');
});
