import { once } from 'node:events';
import { duplexPair, PassThrough } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { ChannelSocket, channel } from '@berth/wire';
import { expect, test } from 'vitest';
import { join, NodeConnection } from '../../src/streams/node-connection.ts';

const words = Buffer.alloc(50_000, 'x');

/** A connection whose remote side has written data and closed before any read. */
async function endedConnection() {
  const [near, far] = duplexPair();
  const agent = new ChannelSocket(far);
  const connection = new NodeConnection(new ChannelSocket(near));
  void agent.send(channel.output, words);
  void agent.send(channel.closed, Buffer.from([channel.output]));
  void agent.send(channel.status, Buffer.from('{"status":"Success"}'));
  agent.end();
  for (let turns = 0; turns < 20; turns += 1) await turn();
  return connection;
}

test('a slow reader gets all data that was sent before the connection closed', async () => {
  const connection = await endedConnection();
  const closed = once(connection, 'close');
  expect(Buffer.concat(await connection.toArray())).toEqual(words);
  await closed;
});

test('a client that disconnects without reading leaves no connection open', async () => {
  const connection = await endedConnection();
  const client = new PassThrough({ highWaterMark: 1 });
  const over = join(client, connection);
  connection.end();
  client.destroy();
  await over;
  expect(connection.destroyed).toBe(true);
});
