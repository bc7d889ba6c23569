import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { machine } from './engine-node.ts';
import type { NetworkBlock } from './network-block.ts';

/** Runs a program in a network namespace that is connected to the host by a veth pair. */
export async function withOtherMachine(
  block: NetworkBlock,
  program: string,
  use: (ip: string) => Promise<void>,
): Promise<void> {
  const name = `berth-test-${process.pid}`;
  const [own, other] = [block.externalIp(1), block.externalIp(2)];
  machine('ip', 'netns', 'add', name);
  try {
    machine('ip', 'link', 'add', 'bt-own', 'type', 'veth', 'peer', 'name', 'eth0', 'netns', name);
    machine('ip', 'address', 'add', `${own}/30`, 'dev', 'bt-own');
    machine('ip', 'link', 'set', 'bt-own', 'up');
    machine('ip', '-n', name, 'address', 'add', `${other}/30`, 'dev', 'eth0');
    machine('ip', '-n', name, 'link', 'set', 'eth0', 'up');
    const child = spawn('ip', ['netns', 'exec', name, process.execPath, '-e', program], { stdio: 'pipe' });
    try {
      await once(child.stdout, 'data');
      await use(other);
    } finally {
      child.kill();
    }
  } finally {
    machine('ip', 'netns', 'delete', name);
  }
}
