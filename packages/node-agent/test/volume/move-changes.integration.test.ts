// Requires: root, rsync, mkfs.xfs

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { mountSmallXfs } from '../../../../test/support/node-agent/small-xfs.ts';
import { fingerprint, shell, TwoNodes } from '../../../../test/support/node-agent/two-nodes.ts';
import { timestampMarginMs } from '../../src/volume/capture/capture-scripts.ts';

const names = String.raw`'#1' ';2' '*' ./-3 "$(printf 'new\nline \377')" a/f b/f`;
const files = `mkdir a b; for name in ${names} one gone; do echo "old $name" >"$name"; touch -d @5 "$name"; done; ln one two
  for name in cold table cut linked; do head -c 2000001 /dev/urandom >$name; done; ln linked a/linked; truncate -s 9M table`;
const write = (name: string, offset: number): string =>
  `echo row | dd of=${name} bs=1 seek=${offset} conv=notrunc status=none`;
const changes = `for name in ${names}; do echo "new $name" >"$name"; touch -d @5 "$name"; done; echo new one >one; rm gone
  ${write('table', 70_000)}; ${write('table', 5_000_000)}; fallocate -p -o 128K -l 64K table; fallocate -l 12M table; echo row >>table
  truncate -s 1000001 cut; truncate -s 1500000 cut; ${write('linked', 9)}; chmod 600 table; mv a c; mv b a; mv c b`;

/** Two nodes whose files are old enough for their change times to be trusted. */
async function openNodes(type: string) {
  await using stack = new AsyncDisposableStack();
  const { path } = stack.use(await temporaryDirectory('move-changes'));
  if (type === 'XFS') stack.use(mountSmallXfs(join(path, 'source')));
  const nodes = stack.use(new TwoNodes(path));
  shell(nodes.data, files);
  const writtenMs = Date.now();
  await expect.poll(() => Date.now() - writtenMs, { timeout: 10_000 }).toBeGreaterThan(timestampMarginMs);
  return Object.assign(stack.move(), { nodes });
}

test.each(['XFS', 'ext4'])('after the stop, a move from %s reads only what has changed', async (type) => {
  await using opened = await openNodes(type);
  const { nodes } = opened;
  const writer = spawn('xfs_io', { cwd: nodes.data });
  opened.defer(() => void writer.kill('SIGKILL'));
  const map = async (commands: string): Promise<void> => {
    writer.stdin.write(`${commands}\nmsync -x\n`);
    await once(writer.stderr, 'data');
  };
  await map('open table\nmmap -rw 0 4096\nclose\nmwrite -S 0x41 0 4');
  await nodes.run({ mode: 'first' });
  await map('mwrite -S 0x42 0 4');
  shell(nodes.data, changes);
  let compared: readonly string[] = [];
  nodes.onConnect = ({ basis }) => {
    if (basis === 'confirm') compared = shell(nodes.copy, 'cat ../.captures/changes/copy/doubtful').split('\0');
  };
  expect(await nodes.run({ mode: 'final' })).toEqual({ isConsistent: true });
  expect([fingerprint(nodes.copy), nodes.fullComparisons]).toEqual([fingerprint(nodes.data), []]);
  const large = ['./cold', './cut', './linked', './table'].filter((name) => compared.includes(name));
  expect(large).toEqual(type === 'XFS' ? ['./linked'] : ['./cut', './linked', './table']);
});

test('a copy that has changed since its comparison is compared again', async () => {
  await using opened = await openNodes('XFS');
  const { nodes } = opened;
  await nodes.run({ mode: 'first' });
  shell(nodes.data, write('table', 9));
  shell(nodes.copy, `${write('table', 90_000)}; ${write('cold', 9)}; touch -r ${nodes.data}/cold cold`);
  await nodes.run({ mode: 'final' });
  expect([fingerprint(nodes.copy), nodes.fullComparisons]).toEqual([fingerprint(nodes.data), []]);
});

test.each<readonly [string, (nodes: TwoNodes) => unknown, string]>([
  ['the source has restarted', (nodes) => Object.assign(nodes, { sender: nodes.newSender() }), 'no longer has'],
  ['a server runs an earlier release', (nodes) => Object.assign(nodes, { isOldServer: true }), 'no longer has'],
  [
    'another program writes after the stop',
    (nodes) => {
      nodes.onConnect = ({ basis }) => basis === 'confirm' && shell(nodes.data, write('cold', 9));
    },
    'cold has changed after the pods had stopped',
  ],
])('all files are compared if %s', async (_title, disturb, reason) => {
  await using opened = await openNodes('XFS');
  const { nodes } = opened;
  await nodes.run({ mode: 'first' });
  shell(nodes.data, changes);
  disturb(nodes);
  await nodes.run({ mode: 'final' });
  expect(fingerprint(nodes.copy)).toBe(fingerprint(nodes.data));
  expect(nodes.fullComparisons).toEqual([expect.stringContaining(reason)]);
});
