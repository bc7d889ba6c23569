// Requires: script

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { runProcess } from '@berth/world';
import { expect, test } from 'vitest';
import { addContext } from '../src/remote/saved-context.ts';
import { openCluster } from './cluster-fixture.ts';
import { sshStandIn } from './ssh-stand-in.ts';

test('on a terminal, ssh may ask for a passphrase, unless the errors of the command are discarded', async () => {
  await using cluster = await openCluster();
  const { root, script } = sshStandIn();
  const { host, port } = new URL(cluster.server.url);
  script(
    'bin/ssh',
    `case "$*" in *BatchMode=yes*) echo 'Permission denied (publickey).' >&2; exit 255 ;; esac
echo 'Enter passphrase' > /dev/tty
exec "$NODE" -e 'process.stdin.pipe(net.connect(${port}, "127.0.0.1")).pipe(process.stdout)'`,
  );
  const servers = [{ name: 'a', url: 'https://127.0.0.1:1', ssh: { destination: 'me@a', options: [], forward: host } }];
  const KUBECONFIG = join(root, 'config');
  addContext(KUBECONFIG, 'test', readFileSync(cluster.kubeconfig, 'utf8'), { selectedAt: '', servers });
  const BERTH = fileURLToPath(new URL('../../../berth', import.meta.url));
  const PATH = `${root}/bin:${process.env['PATH']}`;
  const env = { ...process.env, BERTH, KUBECONFIG, NODE: process.execPath, PATH, SHELL: '/bin/sh' };
  const onTerminal = (rest: string) =>
    runProcess('script', ['-qec', `"$BERTH" get namespace default ${rest}`, '/dev/null'], { env, timeoutMs: 120_000 });
  for (const rest of ['', '2>&1 | cat']) expect(await onTerminal(rest)).toMatch(/Enter passphrase.*default +Active/s);
  expect((await onTerminal('2>/dev/null || echo failed')).trim()).toBe('failed');
});
