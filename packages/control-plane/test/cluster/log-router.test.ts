import { duplexPair } from 'node:stream';
import { text } from 'node:stream/consumers';
import { notImplemented } from '@berth/api';
import { ChannelSocket, channel } from '@berth/wire';
import { expect, test } from 'vitest';
import { logRouter } from '../../src/cluster/log-router.ts';
import { withLogTunnel } from '../../src/earlier-releases/log-tunnel.ts';
import type { OpenStream } from '../../src/http/stream-port.ts';
import type { LogsTunnel, OpenTunnel } from '../../src/http/tunnel-port.ts';

const request: LogsTunnel = {
  kind: 'logs',
  podUid: 'u',
  container: 'c',
  follow: true,
  previous: false,
  timestamps: false,
};
const noTunnel: OpenTunnel = () => Promise.reject(new Error('the tunnel through another server must not be used'));

/** A fake agent that sends messages over a direct connection. */
function agentThat(speaks: (client: ChannelSocket) => void): OpenStream {
  return async () => {
    const [near, far] = duplexPair();
    speaks(new ChannelSocket(far));
    return new ChannelSocket(near);
  };
}

async function logFrom(openStream: OpenStream, openTunnel = noTunnel): Promise<string> {
  return await text(
    await withLogTunnel(logRouter(openStream), openTunnel)('n1', request, new AbortController().signal),
  );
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

test('an agent of eb41f69 sends logs through the server that holds its session', async () => {
  const openTunnel: OpenTunnel = async () =>
    (async function* () {
      yield Buffer.from('by way of another\n');
    })();
  expect(await logFrom(() => Promise.reject(notImplemented('logs')), openTunnel)).toBe('by way of another\n');
  await expect(logFrom(() => Promise.reject(new Error('no route')), openTunnel)).rejects.toThrow('no route');
});
