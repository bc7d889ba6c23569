// Requires: root, ip

import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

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
