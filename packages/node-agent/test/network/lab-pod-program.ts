// A pod of stack-lab.ts. It tells callers its name and their address, and makes the calls that its parent asks for.
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { decode, encode } from 'dns-packet';
import { framed, readFramed } from '../../src/dns/dns-framing.ts';

export interface Call {
  readonly protocol: 'tcp' | 'udp';
  readonly host: string;
  readonly port: number;
  readonly data: Uint8Array;
  readonly timeoutMs: number;
}

/** Port 53 answers every query with the client's address. */
function answer(port: number, data: Uint8Array, client = ''): Uint8Array {
  if (port !== 53) return Buffer.from(`${process.argv[2]} from ${client}`);
  const { id, questions = [] } = decode(Buffer.from(data));
  const answers = questions.map(({ name }) => ({ type: 'A' as const, name, data: client }));
  return encode({ type: 'response', id, questions, answers });
}

for (const port of process.argv[2] === 'node' ? [] : [53, 8080]) {
  const udp = createSocket('udp4', (data, from) => udp.send(answer(port, data, from.address), from.port, from.address));
  const tcp = createServer(async (socket) => {
    for await (const data of readFramed(socket)) socket.end(framed(answer(port, data, socket.remoteAddress)));
  });
  await Promise.all([once(udp.bind(port), 'listening'), once(tcp.listen(port, '0.0.0.0'), 'listening')]);
}

/** All datagrams to one address are one flow. */
const flows = new Map<string, Socket>();

async function call({ protocol, host, port, data, timeoutMs }: Call): Promise<Uint8Array | undefined> {
  const signal = AbortSignal.timeout(timeoutMs);
  if (protocol === 'tcp') {
    const socket = connect({ host, port, signal });
    socket.write(framed(data));
    for await (const reply of readFramed(socket)) return reply;
    return undefined;
  }
  const socket = flows.get(host) ?? createSocket('udp4');
  flows.set(host, socket);
  socket.send(data, port, host);
  const [reply, from] = await once(socket, 'message', { signal });
  return from.address === host ? reply : undefined;
}

process.on('message', async (asked: Call) => process.send?.({ reply: await call(asked).catch(() => undefined) }));
process.on('disconnect', () => process.exit());
process.send?.('listening');
