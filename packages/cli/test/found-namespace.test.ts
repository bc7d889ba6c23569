import { setImmediate } from 'node:timers/promises';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { recordingTerminal } from '../../../test/support/commands/recording-terminal.ts';
import { ApiClient, type ApiRequest } from '../src/client/api-client.ts';
import { inFoundNamespace, type StackContext } from '../src/stack/stack-context.ts';

class RecordingClient extends ApiClient {
  readonly sent: string[] = [];

  override async text({ method = 'GET', path }: ApiRequest): Promise<string> {
    this.sent.push(`${method} ${path}`);
    return path;
  }

  override withRetries(): ApiClient {
    return this;
  }
}

async function work({ client, namespace, terminal, world }: StackContext): Promise<string> {
  const retrying = client.withRetries(world);
  const writing = retrying.text({ method: 'POST', path: namespace });
  terminal.line(await retrying.text({ path: namespace }));
  return await writing;
}

async function started() {
  const [client, terminal] = [
    new RecordingClient({ server: 'https://a.test', namespace: 'team' }),
    recordingTerminal(),
  ];
  const finding = Promise.withResolvers<string>();
  const likely = { client, terminal, world: realWorld, stack: 'shop', namespace: 'shop' };
  const result = inFoundNamespace(likely, finding.promise, work);
  await setImmediate();
  expect([client.sent, terminal.take().out]).toEqual([['GET shop'], []]);
  return { client, finding, result, terminal };
}

test('the reads are sent before the namespace is known, and are not repeated', async () => {
  const { client, finding, result, terminal } = await started();
  finding.resolve('shop');
  expect([await result, client.sent, terminal.take().out]).toEqual(['shop', ['GET shop', 'POST shop'], ['shop']]);
});

test('nothing of a wrong namespace is printed or written', async () => {
  const { client, finding, result, terminal } = await started();
  finding.resolve('team');
  expect(await result).toBe('team');
  await setImmediate();
  expect([client.sent, terminal.take().out]).toEqual([['GET shop', 'POST team', 'GET team'], ['team']]);
});

test('the error of the search is that of the command', async () => {
  const { client, finding, result } = await started();
  finding.reject(new Error('no access'));
  await expect(result).rejects.toThrow('no access');
  expect(client.sent).toEqual(['GET shop']);
});
