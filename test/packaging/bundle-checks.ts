import { fork } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { Worker } from 'node:worker_threads';
import type { Pod } from '@berth/api';
import { freePort, temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { ApiClient } from '../../packages/cli/src/client/api-client.ts';
import { loadKubeconfig } from '../../packages/cli/src/client/kubeconfig.ts';
import { root, run } from '../system/support/command.ts';
import { loadedFiles } from './loaded-files.ts';
import { startPackageServer } from './package-server.ts';

const read = (...path: string[]): string => readFileSync(join(...path), 'utf8');

/** The tests of a package that is unpacked in `home`. The last one removes its files. */
export function bundleChecks(home: string): void {
  const [launcher, packages] = [join(home, 'berth'), join(home, 'packages')];
  const scripts = () => globSync('*/lib/**/*.js', { cwd: packages, exclude: ['dashboard/**'] });

  test('the package has the files that the release e44af5d reads or starts in a newer package', () => {
    const paths = [
      ...['upgrade/lib/build.json', 'cli/lib/main.js', 'cli/package.json', 'dashboard/lib/page/index.html'],
      ...['dashboard/lib/manual/reference/stacks.html', '../docs/operations/upgrade.md'],
      `node_modules/node-linux-${process.arch}/bin/node`,
      ...['policy/connect', 'tunnel/dialer', 'suspension/watchdog', 'volume/files/worker'].map(
        (name) => `node-agent/lib/${name}-program.js`,
      ),
    ];
    expect(paths.filter((path) => !existsSync(join(packages, path)))).toEqual([]);
  });

  test('the package has every file that a source names relative to itself', () => {
    const sources = globSync('*/src/**/*.ts', {
      cwd: join(root, 'packages'),
      exclude: ['{dashboard,simulation,testing}/**'],
    });
    const named = sources.flatMap((source) =>
      [...read(root, 'packages', source).matchAll(/new URL\(\s*['"`]([^'"`]+\.\w+)['"`],\s*import\.meta/g)].map(
        ([, name = '']) => join(dirname(source), name).replace('/src/', '/lib/').replace(/\.ts$/, '.js'),
      ),
    );
    expect(named).toContain('store/lib/consensus-worker.js');
    named.push('cli/lib/dev/demo/page.html', 'cli/lib/dev/demo/hello-server.cjs');
    for (const script of globSync('api/src/databases/**/*.{sh,sql}', { cwd: join(root, 'packages') }))
      named.push(script.replace('/src/', '/lib/'));
    expect(named.filter((path) => !existsSync(join(packages, path)))).toEqual([]);
  });

  test('every chunk and every module on demand loads', async () => {
    const modules = scripts().filter((path) => !/(?:\/main|-worker|-program)\.js$/.test(path));
    expect(modules).toContain('store/lib/etcd/etcd-store.js');
    const program = 'for (const path of process.argv.slice(1)) await import(path);';
    await run(process.execPath, ['--input-type=module', '-e', program, ...modules.map((path) => join(packages, path))]);
  });

  test('a service keeps open all files of its threads and modules on demand', () => {
    const kept: readonly string[] = JSON.parse(read(packages, 'world/lib/on-demand.json'));
    const imported = kept.flatMap((path) =>
      [...read(packages, path).matchAll(/^(?:import|export) [^"\n]*"(\.[^"]+)";$/gm)].map(([, name = '']) =>
        join(dirname(path), name),
      ),
    );
    const entries = scripts().filter((path) => !/\/chunks\/|(?:\/main|\/plan-worker|-program)\.js$/.test(path));
    expect(imported).not.toEqual([]);
    expect([...entries, ...imported].filter((path) => !kept.includes(path))).toEqual([]);
  });

  test('V8 can keep the bundle at one byte per character', () => {
    expect(scripts().filter((path) => /[^\0-\xff]/.test(read(packages, path)))).toEqual([]);
  });

  test("the agent's threads answer", async () => {
    async function answer(path: string, message: object, workerData?: object): Promise<unknown> {
      await using thread = new Worker(join(packages, 'node-agent/lib', path), { execArgv: [], workerData });
      thread.postMessage(message);
      return (await once(thread, 'message'))[0];
    }
    const question = { hash: '{SHA}hvfkN/qlp/zhXR3cuerq6jd2Z7g=', passwordHex: '61' };
    expect(await answer('ingress/password-worker.js', question)).toBe(true);
    const job = { settings: { socketPath: 'socket' }, rejected: new Map(), closed: new Map() };
    expect(await answer('ingress/plan-worker.js', { job, cpuMsMax: 10_000 })).toMatchObject({ plan: { ports: [] } });
    const update = { addresses: [], changes: [['c', { kind: 'challenge', name: 'a', value: 'text' }]] };
    expect(await answer('public-dns/listener-worker.js', update)).toMatchObject({ challenges: ['text'] });
    await using directory = await temporaryDirectory('requests');
    const call = { kind: 'answer', question: { view: 'pages', filter: {} } };
    const files = { path: directory.path };
    expect(await answer('request-log/request-log-worker.js', call, files)).toMatchObject({ result: { pages: [] } });
  });

  test("the agent's child processes answer", async () => {
    await using directory = await temporaryDirectory('programs');
    async function answer(path: string, args: readonly string[], message?: object): Promise<unknown> {
      using child = fork(join(packages, 'node-agent/lib', path), args, { execArgv: [], serialization: 'advanced' });
      if (message !== undefined) child.send(message);
      return (await Promise.race([once(child, 'message'), once(child, 'exit')]))[0];
    }
    const port = await freePort();
    expect(await answer('volume/files/worker-program.js', [])).toEqual({ type: 'ready' });
    const watchdogArguments = [join(directory.path, 'socket'), directory.path];
    expect(await answer('suspension/watchdog-program.js', watchdogArguments)).toBe('confirmed');
    expect(await answer('suspension/freezer-program.js', [])).toEqual({ kind: 'ready' });
    expect(await answer('tunnel/dialer-program.js', [], { id: 7, port })).toMatchObject({ id: 7 });
    const dns = {
      address: '127.0.0.1',
      port,
      clusterDomain: 'test',
      filePrefix: '',
      table: { services: [], routes: [] },
    };
    expect(await answer('dns/temporary-server-program.js', [directory.path], dns)).toBe('listening');
    const comparison = join(packages, 'node-agent/lib/volume/file-system/block-comparison-program.js');
    await run(process.execPath, [
      comparison,
      'check',
      directory.path,
      directory.path,
      '/dev/null',
      '/dev/null',
      '/dev/null',
      '0',
    ]);
    const ranges = join(packages, 'node-agent/lib/volume/file-system/range-program.js');
    writeFileSync(join(directory.path, 'large'), '');
    await run(process.execPath, [ranges, 'pack', directory.path, directory.path, directory.path]);
    const connect = join(packages, 'node-agent/lib/policy/connect-program.js');
    expect(await run(process.execPath, [connect, 'TCP', '127.0.0.1', String(await freePort())])).toBe('refused');
  });

  test('the notices have the licence of everything that the package contains, and of nothing else', () => {
    const list: readonly Readonly<Record<string, string>>[] = JSON.parse(read(home, 'third-party.json'));
    const sections = read(home, 'third-party-notices.txt')
      .split(/^={80}\n(?=\S+ \d\S* \(.+\), in: )/m)
      .slice(1);
    expect(sections.map((text) => text.split('\n', 1)[0])).toEqual(
      list.map(({ license, name, part, version }) => `${name} ${version} (${license}), in: ${part}`),
    );
    const textOf = (name: string) => sections.find((text) => text.startsWith(`${name} `));
    for (const name of ['fastify', 'ws', 'classic-level', 'react'])
      expect(textOf(name)).toContain(read(root, 'node_modules', name, 'LICENSE').trim());
    for (const name of [
      'node',
      'leveldb',
      'snappy',
      '@bufbuild/protobuf',
      '@fontsource-variable/atkinson-hyperlegible-mono',
    ])
      expect(textOf(name), name).toContain('Copyright');
    expect([textOf('ssh2'), textOf('yargs'), textOf('vite')]).toEqual([undefined, undefined, undefined]);
  });

  test('a server plans and serves the dashboard, and uses its threads and libraries after its files are removed', async () => {
    await using directory = await temporaryDirectory('package-server');
    const dataDir = join(directory.path, 'server');
    // A server that restarts has not loaded the library for certificates yet.
    await (await startPackageServer(launcher, dataDir))[Symbol.asyncDispose]();
    await using server = await startPackageServer(launcher, dataDir);
    using client = new ApiClient(loadKubeconfig(server.kubeconfig));
    const post = <T>(path: string, body: object) => client.json<T>({ method: 'POST', path, body });

    const loaded = await loadedFiles(launcher, ['--kubeconfig', server.kubeconfig, 'get', 'nodes']);
    expect(loaded.map((file) => relative(packages, file))).toContainEqual(expect.stringContaining('/get-'));
    expect(loaded.filter((file) => /grpc|fastify|dockerode/i.test(read(file)))).toEqual([]);
    const ofExec = await loadedFiles(launcher, ['--kubeconfig', server.kubeconfig, 'stack', 'exec', 'a', 'b', 'c']);
    expect(ofExec).toContainEqual(expect.stringContaining('/stack-exec-'));
    // The schemas of the kinds alone are larger.
    expect(ofExec.map((file) => read(file)).join('').length).toBeLessThan(800_000);
    expect(await client.text({ path: '/dashboard' })).toContain('<script');
    expect(await post('/berth/v1/plan', { steps: [] })).toHaveProperty('verdict');

    rmSync(packages, { recursive: true });
    const namespace = '/api/v1/namespaces/default';
    const large = { metadata: { name: 'large' }, data: { text: 'a'.repeat(200_000) } };
    expect(await post(`${namespace}/configmaps`, large)).toMatchObject({ data: large.data });
    expect(await post(`${namespace}/serviceaccounts/default/token`, { spec: {} })).toHaveProperty('status.token');
    expect(await client.json({ path: '/berth/v1/openapi.json' })).toHaveProperty('paths');
    // The grace period needs 64 bits, and so the change to `BigInt.prototype`.
    const spec = { containers: [{ name: 'a', image: 'a' }], terminationGracePeriodSeconds: 2n ** 60n + 1n };
    await post(`${namespace}/pods`, { metadata: { name: 'a' }, spec });
    const pod = () => client.json<Pod>({ path: `${namespace}/pods/a` });
    await expect.poll(async () => (await pod()).status?.conditions?.[0]?.reason).toBe('Unschedulable');
    expect((await pod()).spec).toMatchObject(spec);
  });
}
