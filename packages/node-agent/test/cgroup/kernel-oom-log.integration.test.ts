import { appendFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { KernelOomLog } from '../../src/cgroup/kernel-oom-log.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';
import { container } from '../support/pod-status-helpers.ts';

const id = 'a'.repeat(64);
const scope = `/berth.slice/docker-${id}.scope`;
const groupKill = `Tasks in ${scope} are going to be killed due to memory.oom.group set`;
const victim = (cgroup: string) =>
  `oom-kill:constraint=CONSTRAINT_MEMCG,nodemask=(null),cpuset=x,mems_allowed=0,oom_memcg=${scope},task_memcg=${cgroup},task=dd,pid=7,uid=0`;

test.each([
  ['the kill of its cgroup', `6,1,2,-;${groupKill}`, 'OOMKilled'],
  ['a victim in its scope', `6,1,2,-;${victim(scope)}`, 'OOMKilled'],
  ['a victim in its cgroupfs directory', `6,1,2,-;${victim(`/berth/${id}`)}`, 'OOMKilled'],
  ['a victim in another container', `6,1,2,-;${victim(`/berth/${'b'.repeat(64)}`)}`, 'Error'],
  ['a record of a program', `14,1,2,-;${groupKill}`, 'Error'],
])("the reason of a killed container follows from %s in the kernel's log", async (_, record, reason) => {
  await using directory = await temporaryDirectory('kmsg');
  const path = join(directory.path, 'kmsg');
  writeFileSync(path, '');
  using log = new KernelOomLog(path);
  await using node = new FakeNode();
  node.oomKills = { has: () => log.has(id), delete: () => log.delete(id) };
  const pod = await node.run(aPod());
  expect(log.has(id)).toBe(false);
  appendFileSync(path, `${record}\n`);
  node.engine.end(node.idOf(pod, 'web'), 137);
  await node.world.advance(10);
  expect(container(node).lastState?.terminated?.reason).toBe(reason);
  log.delete(id);
  expect(log.has(id)).toBe(false);
});

test('a log that cannot be opened names no container', () => {
  using log = new KernelOomLog('/dev/null/missing');
  expect(log.has(id)).toBe(false);
});
