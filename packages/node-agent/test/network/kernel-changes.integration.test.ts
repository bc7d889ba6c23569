// Requires: root, ip, nft

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { dice, temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { serviceTableName } from '../../src/network/interface-names.ts';
import { NftTool } from '../../src/network/nft-tool.ts';
import { rulesetReplacement } from '../../src/network/ruleset.ts';
import { ChangingTable, endpoint, port, service, withInlineEndpoints } from '../support/network-table.ts';
import { PrivateNetwork } from '../support/private-network.ts';
import { ModelledHost } from './modelled-host.ts';
import { RandomChanges } from './random-tables.ts';

const name = serviceTableName('c');

async function openHost(stack: AsyncDisposableStack) {
  const network = stack.use(new PrivateNetwork());
  await network.add('node');
  const { path } = stack.use(await temporaryDirectory('rules'));
  const [host, nft] = [stack.use(new ModelledHost()), new NftTool(network.commands('node'), path)];
  host.nftVersion = await network.shell('node', 'nft --version');
  // The agent would hide a rejected change behind a full replacement.
  host.onNft = (commands) => nft.apply(commands).catch((error: unknown) => expect.soft(error).toBeUndefined());
  return { host, network, nft };
}

test('after random changes, the kernel has the table that the model of the property test has', async () => {
  await using stack = new AsyncDisposableStack();
  const { host, network, nft } = await openHost(stack);
  const changes = new RandomChanges(dice(1), host);
  const listing = async (): Promise<unknown> =>
    JSON.parse(await network.shell('node', `nft -j list table ip ${name}`), (key, value) => {
      if (Array.isArray(value) && (key === 'elem' || key === 'nftables'))
        return value.map((each) => JSON.stringify(each)).sort();
      return key === 'handle' ? undefined : value;
    });
  for (let step = 1; step <= 80; step++) {
    await changes.next();
    if (step % 20 > 0) continue;
    const changed = await listing();
    await nft.apply(rulesetReplacement(name, host.kernel));
    expect(changed).toEqual(await listing());
  }
});

/** Acts as all pods, and connects without a pause. After a message, it reports the results of 200 more connections. */
const client = `
  const net = require('node:net');
  let [seen, left] = [[], Infinity];
  process.on('message', () => { left = 200; }).on('disconnect', () => process.exit());
  net.createServer((socket) => socket.end(socket.localAddress)).listen(8080, '0.0.0.0', async () => {
    while (process.connected) {
      seen.push(await require('node:stream/consumers').text(net.connect(80, '10.96.0.10')).catch(({ code }) => code));
      if (--left === 0) process.send(seen.splice(0));
    }
  });`;

test('no connection fails while endpoints change, or the rules of 0.2.0 replace these and are replaced', async () => {
  await using stack = new AsyncDisposableStack();
  const { host, network, nft } = await openHost(stack);
  await network.shell('node', 'ip address add 10.244.1.1/24 dev lo; ip route add 10.96.0.0/16 dev lo src 10.244.1.1');
  const table = new ChangingTable();
  const ips = (pods: readonly number[]) => pods.map((at) => `10.244.1.${at}`);
  const web = (...pods: number[]) => service([port(ips(pods).map((ip) => endpoint(ip)))]);
  // With these, the Service shares its map.
  const others = Array.from({ length: 70 }, (_, at) => ({ ...web(8, 9), name: `s${at}`, clusterIp: `10.96.1.${at}` }));
  await host.apply(table.change(...others, web(2, 3)));
  const args = [...network.enter('node'), process.execPath, '--eval', client];
  const child = stack.use(spawn('nsenter', args, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] }));
  const expectPods = async (...pods: number[]): Promise<void> => {
    child.send('report');
    const [seen] = (await once(child, 'message')) as [string[]];
    expect(seen.filter((answer) => !ips([2, 3, 4, 5]).includes(answer))).toEqual([]);
    expect(new Set(seen.slice(-190))).toEqual(new Set(ips(pods)));
  };
  await expectPods(2, 3);
  for (const pods of [[2, 3, 4, 5], [3, 5], [4], [2, 5]]) {
    await host.apply(table.change(web(...pods)));
    await expectPods(...pods);
  }
  for (const rules of [withInlineEndpoints(host.kernel), host.kernel]) {
    await nft.apply(rulesetReplacement(name, rules));
    await expectPods(2, 5);
  }
});
