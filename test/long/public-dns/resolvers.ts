import { spawn } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually, freePorts, temporaryDirectory } from '@berth/testing';

/**
 * Starts a name server for the root and for `test.` at `address`, and BIND and Unbound as resolvers on loopback. Their
 * only root hint is that server, so they learn no address but those in `records`.
 */
export async function startResolvers(
  stack: AsyncDisposableStack,
  address: string,
  records: readonly string[],
): Promise<Readonly<Record<'BIND' | 'Unbound', Resolver>>> {
  const { path } = stack.use(await temporaryDirectory('resolvers'));
  const write = (name: string, ...lines: readonly string[]) => writeFile(join(path, name), `${lines.join('\n')}\n`);
  const start = async (program: string, server: string, config: readonly string[]): Promise<Resolver> => {
    await write(server, ...config);
    const child = spawn(program, [...(program === 'named' ? ['-4', '-n1', '-f'] : ['-d']), '-c', join(path, server)], {
      stdio: 'inherit',
    });
    await once(child, 'spawn');
    const exited = once(child, 'exit');
    stack.defer(async () => void (child.kill('SIGKILL') && (await exited)));
    const resolver = new Resolver({ timeout: 3_000, tries: 1 });
    resolver.setServers([server]);
    await eventually(() => resolver.resolve4('ns.test'), 100);
    return resolver;
  };
  const named = (ip: string, port: number, recursion: string, ...zones: readonly string[]) =>
    start('named', `${ip}:${port}`, [
      `options { directory "${path}"; pid-file none; session-keyfile none; dnssec-validation no; notify no;`,
      `recursion ${recursion}; listen-on port ${port} { ${ip}; }; listen-on-v6 { none; }; }; controls { };`,
      ...zones,
    ]);
  const apex = ['$TTL 3600', '@ SOA ns.test. admin.test. 1 60 60 60 1', '@ NS ns.test.', `ns.test. A ${address}`];
  await write('root', ...apex, 'test. NS ns.test.');
  await write('test', ...apex, ...records);
  await write('hints', '. 3600 NS ns.test.', `ns.test. 3600 A ${address}`);
  await named(
    address,
    53,
    'no',
    'zone "." { type primary; file "root"; };',
    'zone "test" { type primary; file "test"; };',
  );
  const [bindPort = 0, unboundPort = 0] = await freePorts(2);
  return {
    BIND: await named('127.0.0.1', bindPort, 'yes', 'zone "." { type hint; file "hints"; };'),
    Unbound: await start('unbound', `127.0.0.1:${unboundPort}`, [
      ...['server:', `interface: 127.0.0.1@${unboundPort}`, `directory: "${path}"`, `root-hints: "${path}/hints"`],
      ...['username: ""', 'chroot: ""', 'pidfile: ""', 'do-ip6: no', 'module-config: "iterator"', 'verbosity: 0'],
      ...['local-zone: "test." nodefault', 'use-caps-for-id: yes', 'remote-control:', 'control-enable: no'],
    ]),
  };
}
