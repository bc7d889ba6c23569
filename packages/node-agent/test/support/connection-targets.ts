import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';

/** Acts as all pods, and prints the address at which a connection to each of its arguments arrives. */
const caller = `
  const net = require('node:net');
  const pods = net.createServer((socket) => socket.end(socket.localAddress)).listen(8080, '0.0.0.0', async () => {
    const answers = {};
    for (const place of process.argv.slice(1)) {
      const [host, port] = place.split(':');
      answers[place] = await require('node:stream/consumers').text(net.connect(port, host)).catch(({ code }) => code);
    }
    console.log(JSON.stringify(answers));
    pods.close();
  });`;

/** Where connections to these targets arrive, in a new network namespace with these addresses and tables. */
export function answersAt(addresses: readonly string[], tables: readonly string[], places: readonly string[]): unknown {
  const directory = mkdtempSync(join(tmpdir(), 'berth-tables-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  writeFileSync(join(directory, 'tables.nft'), `${tables.join('\n')}\n`);
  const setUp = [
    'ip link set lo up',
    ...addresses.map((ip) => `ip address add ${ip} dev lo`),
    `ip route add 10.96.0.0/16 dev lo src ${addresses[0]}`,
    'nft -f tables.nft',
  ];
  const script = `${setUp.join(' && ')} && exec "$@"`;
  const command = ['--net', 'sh', '-c', script, 'sh', process.execPath, '--eval', caller, ...places];
  return JSON.parse(execFileSync('unshare', command, { cwd: directory, encoding: 'utf8' }));
}
