import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { ChannelSocket, channel } from '@berth/wire';
import { expect, test } from 'vitest';
import { logRouter } from '../../src/cluster/log-router.ts';
import type { OpenStream } from '../../src/http/stream-port.ts';
import type { LogsTunnel } from '../../src/http/tunnel-port.ts';

const request: LogsTunnel = {
  kind: 'logs',
  podUid: 'u',
  container: 'c',
  follow: true,
  previous: false,
  timestamps: false,
};

/** A fake agent that sends messages over a direct connection. */
function agentThat(speaks: (client: ChannelSocket) => void): OpenStream {
  return async () => {
    const [near, far] = duplexPair();
    speaks(new ChannelSocket(far));
    return new ChannelSocket(near);
  };
}

async function logFrom(openStream: OpenStream): Promise<string> {
  return await text(await logRouter(openStream)('n1', request, new AbortController().signal));
}

test('a log is streamed over a direct connection, with stdout and stderr in order', async () => {
  const agent = agentThat((client) => {
    void client.send(channel.output, Buffer.from('one\n'));
    void client.send(channel.output, Buffer.alloc(0));
    void client.send(channel.errorOutput, Buffer.from('two\n'));
    void client.send(channel.status, Buffer.from('{"status":"Success"}'));
    client.end();
  });
  expect(await logFrom(agent)).toBe('one\ntwo\n');
});

test('a log without a final status is reported as interrupted, and a failed log reports why', async () => {
  await expect(logFrom(agentThat((client) => client.end()))).rejects.toThrow(
    'its agent closed the log stream unexpectedly',
  );
  const failure = { kind: 'Status', status: 'Failure', reason: 'NotFound', message: 'the file is gone', code: 404 };
  const agent = agentThat((client) => void client.send(channel.status, Buffer.from(JSON.stringify(failure))));
  await expect(logFrom(agent)).rejects.toThrow('the file is gone');
});
