// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, socat, wg, wireguard-go

import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { afterFailure } from '../after-failure.ts';
import { blocksOf } from '../repository/markdown.ts';
import { BareMachines } from './support/bare-machines.ts';
import { root } from './support/command.ts';
import { keepLogText } from './support/kept-logs.ts';
import { until } from './support/waiting.ts';

/** The code blocks of docs/start/install.md whose info string names the machines to run them on, in page order. */
const blocks = blocksOf(readFileSync(`${root}docs/start/install.md`, 'utf8')).filter(({ words }) =>
  words.some((word) => word.startsWith('machine-')),
);

let machines: BareMachines;
beforeAll(async () => {
  machines = new BareMachines(3);
  await machines.boot();
});
afterAll(() => machines[Symbol.asyncDispose]());
afterFailure(() => keepLogText(() => machines.logs()));

/** Runs a block as a reader would, with the addresses of the test machines substituted. */
async function runBlock({ text, words }: (typeof blocks)[number]): Promise<void> {
  const commands = text.replaceAll(/\b10\.0\.0\.(\d)\b/g, (_, number) => machines.addresses[Number(number) - 1] ?? '');
  for (const machine of words) await machines.shell(machine, commands);
  machines.copy('machine-1', 'server.token');
}

const isRemoval = ({ text }: (typeof blocks)[number]): boolean => /\b(?:remove|uninstall)\b/.test(text);

test('the documented commands on three machines create a cluster of three servers and three nodes', async () => {
  for (const block of blocks.filter((each) => !isRemoval(each))) await runBlock(block);
  await until({
    what: 'three voters and three ready nodes',
    withinMs: 60_000,
    poll: async () => [
      await machines.shell('machine-1', 'berth member list'),
      await machines.shell('machine-1', 'berth get nodes'),
    ],
    condition: ([members = '', nodes = '']) =>
      (members.match(/ (?:leader|voter) /g) ?? []).length === 3 && (nodes.match(/ Ready /g) ?? []).length === 3,
  });
});

test('the documented removal leaves nothing on the machine, and the other machines keep running', async () => {
  for (const block of blocks.filter(isRemoval)) await runBlock(block);
  const left = "find /var/lib/berth /run/berth -mindepth 1 2>/dev/null || true; find /etc -name '*berth*'";
  expect(await machines.shell('machine-3', left)).toBe('');
  expect(await machines.shell('machine-3', 'docker -H unix:///run/docker.sock ps --all --quiet')).toBe('');
  const nodes = await machines.shell('machine-1', 'berth get nodes --output name');
  expect(nodes).toBe('node/machine-1\nnode/machine-2\n');
});
