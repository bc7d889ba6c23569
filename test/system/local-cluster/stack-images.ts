import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { formsIn } from '../../support/image-forms.ts';
import type { Cluster } from '../support/cluster.ts';
import { attempt, run } from '../support/command.ts';
import { startImageRegistry } from '../support/image-registry.ts';

/** A stack whose images come from a registry. */
export function stackImages(cluster: Cluster): void {
  test('every form of an image reference starts, and a digest counts more than the tag', async () => {
    await using cleanups = new AsyncDisposableStack();
    const registry = cleanups.use(await startImageRegistry());
    const file = join(cleanups.use(await temporaryDirectory('stack-images')).path, 'compose.json');
    const host = `127.0.0.1:${registry.port}`;
    cleanups.defer(async () => {
      await cluster.kubectl.attempt(['delete', 'namespace', 'pinned']);
      const ids = await run('docker', ['images', '--quiet', `${host}/*`]);
      await attempt('docker', ['rmi', '--force', ...new Set(ids.match(/\S+/g))]);
    });
    // With a repository for each form, every form has to be pulled.
    const names = ['plain', 'tag', 'digest', 'both'];
    const services = names.map((name, index) => {
      const { image } = formsIn(host, name, registry.publish(name, `pinned-${name}`))[index] ?? {};
      registry.publish(name, `newest-${name}`);
      return [name, { image, restart: 'always', deploy: { update_config: { monitor: '0s' } } }];
    });
    await writeFile(file, JSON.stringify({ services: Object.fromEntries(services) }));
    await cluster.berth('stack', 'deploy', '-c', file, 'pinned');
    const versions = names.map((name) => cluster.berth('stack', 'exec', 'pinned', name, 'sh', '-c', 'echo $VERSION'));
    expect((await Promise.all(versions)).join('')).toBe('newest-plain\nnewest-tag\npinned-digest\npinned-both\n');
    expect(await cluster.berth('stack', 'run', 'pinned', 'both', 'sh', '-c', 'echo $VERSION')).toBe('pinned-both\n');
    expect(await cluster.berth('stack', 'deploy', '-c', file, 'pinned')).not.toMatch(/restarts|configured/);
  });
}
