// Requires: root, ip, conntrack

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { expect, test } from 'vitest';
import { endpoint, port, service } from '../../../../test/support/node-agent/network-table.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { silentLog } from '../../src/logging/log.ts';
import { ApiConnections } from '../../src/network/api-connections.ts';

const [node, pod] = [`berth-api-node-${process.pid}`, `berth-api-pod-${process.pid}`];
const [clusterIp, podIp] = ['10.96.0.1', '10.244.0.9'];
const servers = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];

/** Holds an idle connection from each of the ports 4000 to 4002, and prints the port of each that fails. */
const watcher = `
const net = require('node:net');
net.createServer((socket) => socket.on('error', () => {})).listen(443, '${clusterIp}', async () => {
  for (const localPort of [4000, 4001, 4002]) {
    const socket = net.connect({ host: '${clusterIp}', port: 443, localAddress: '${podIp}', localPort });
    await new Promise((resolve) => socket.on('connect', resolve));
    socket.on('error', () => console.log(localPort)).resume();
  }
  console.log('connected');
});`;

class NodeCommands extends HostCommands {
  override run(program: string, args: readonly string[]): Promise<string> {
    return super.run('ip', ['netns', 'exec', node, program, ...args]);
  }
}

function apiService(...ready: readonly string[]) {
  const endpoints = servers.map((ip) => endpoint(ip, { port: 6443, ready: ready.includes(ip), nodeName: '' }));
  return [service([port(endpoints, { port: 443 })], { name: 'kubernetes', clusterIp })];
}

test("a pod's idle watch fails when its server is no longer ready, unless no server is", async () => {
  const [host, commands] = [new HostCommands(undefined), new NodeCommands(undefined)];
  await using cleanup = new AsyncDisposableStack();
  for (const name of [node, pod]) {
    await host.run('ip', ['netns', 'add', name]);
    cleanup.defer(async () => void (await host.run('ip', ['netns', 'delete', name])));
  }
  const setup = `link set lo up\naddress add ${clusterIp} dev lo\naddress add ${podIp} dev lo\n`;
  await host.run('ip', ['-n', pod, '-batch', '-'], setup);
  const child = spawn('ip', ['netns', 'exec', pod, process.execPath, '--input-type=commonjs', '-e', watcher]);
  cleanup.defer(async () => void (child.kill() && (await once(child, 'exit'))));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  expect((await lines.next()).value).toBe('connected');
  for (const [at, ip] of servers.entries()) {
    const flow = `-I -p tcp --state ESTABLISHED -s ${podIp} -d ${clusterIp} --sport ${4000 + at} --dport 443 -t 600`;
    await commands.run('conntrack', [...flow.split(' '), '--dst-nat', `${ip}:6443`]);
  }
  const pidAt = (ip: string) => (ip === podIp ? child.pid : undefined);
  const connections = new ApiConnections({ commands, pidAt, log: silentLog });
  const open = async () =>
    (await host.run('ip', ['netns', 'exec', pod, 'ss', '-tnH', `src ${podIp}`])).match(/:400\d/g)?.sort();

  await connections.update(apiService(...servers));
  await connections.update(apiService());
  expect(await open()).toEqual([':4000', ':4001', ':4002']);

  await connections.update(apiService('10.0.0.1', '10.0.0.3'));
  expect(await open()).toEqual([':4000', ':4002']);
  expect((await lines.next()).value).toBe('4001');
});
