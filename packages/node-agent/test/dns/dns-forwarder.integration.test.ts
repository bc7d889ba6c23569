// Requires: root, ip

import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { realWorld } from '@berth/world';
import { decode, encode } from 'dns-packet';
import { expect, onTestFinished, test } from 'vitest';
import { DnsForwarder } from '../../src/dns/dns-forwarder.ts';

const forwarder = fileURLToPath(new URL('../../src/dns/dns-forwarder.ts', import.meta.url));

/** Runs in its own network namespace, where even loopback is down. */
const question = `
  import { realWorld } from '@berth/world';
  import { DnsForwarder } from '${forwarder}';
  const asked = new DnsForwarder(realWorld, async () => ['127.0.0.1', '::1']);
  for (const overTcp of [false, true]) console.log(await asked.ask(Buffer.alloc(12), overTcp));
`;

test('a query fails without crashing the agent when the upstream servers are unreachable', () => {
  const args = ['--net', process.execPath, '--input-type=module', '--eval', question];
  const cwd = fileURLToPath(new URL('../..', import.meta.url));
  expect(execFileSync('unshare', args, { cwd, encoding: 'utf8' })).toBe('undefined\nundefined\n');
});

test("a pod gets the public address of a name that the machine's stub resolver maps to loopback", async () => {
  const serve = async (address: (name: string) => string) => {
    const socket = createSocket('udp4', (query, from) => {
      const { id, questions = [] } = decode(query);
      const answers = questions.map(({ name }) => ({ type: 'A' as const, name, data: address(name) }));
      socket.send(encode({ type: 'response', id, questions, answers }), from.port, from.address);
    });
    await once(socket.bind(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void socket.close());
    return async () => [`127.0.0.1:${socket.address().port}`];
  };
  const stub = await serve((name) => (name === 'vpn.test' ? '10.0.0.1' : '127.0.1.1'));
  const asked = new DnsForwarder(realWorld, stub, await serve(() => '198.51.100.5'));
  const expected = { 'shop.test': '198.51.100.5', 'vpn.test': '10.0.0.1', localhost: '127.0.1.1' };
  for (const [name, data] of Object.entries(expected)) {
    const answer = await asked.ask(encode({ type: 'query', id: 1, questions: [{ type: 'A', name }] }), false);
    expect(decode(Buffer.from(answer ?? [])).answers).toMatchObject([{ name, data }]);
  }
});
