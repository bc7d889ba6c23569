// Requires: kubectl

import { globSync, readFileSync, statSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { resources } from '@berth/api';
import { parseManifests } from '@berth/client';
import type { ProjectFiles } from '@berth/compose';
import { loadForks } from '@berth/fork';
import { objectsIn } from '@berth/stack';
import { expect, test } from 'vitest';
import { convert, convertFiles } from '../../../test/support/compose/converted.ts';
import { applyAll, stateOf, writesAtRest } from '../../../test/support/fork/forked-state.ts';
import { loadManifests } from '../src/client/manifest-files.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));
const variables = { DB_PASSWORD: 'x', GREETING: 'hello', CERTIFICATE: 'pem', FROM_OUTSIDE: 'outside' };
/** Files for other programs, and drills, which a fork does not run. */
const notObjects = /^apiVersion: (apiserver|audit|skaffold)|^kind: Drill/m;

/** The namespace for an example, and its objects. */
type Example = readonly [string, readonly object[]];

function stackExample(namespace: string, { stack }: ReturnType<typeof convert>): Example {
  return [namespace, objectsIn(stack).map((object) => ({ ...object, metadata: { ...object.metadata, namespace } }))];
}

function composeExample(path: string): Example {
  const at = (file: string): string => join(root, dirname(path), file);
  const files: ProjectFiles = {
    read: (file) => (statSync(at(file), { throwIfNoEntry: false })?.isFile() ? readFileSync(at(file)) : undefined),
    kindOf: () => undefined,
    list: () => undefined,
  };
  return stackExample(basename(path).replace('.', '-'), convertFiles(files, { files: [basename(path)], variables }));
}

/** The complete manifests and Compose files on a page of the manual. */
function pageExamples(path: string): readonly Example[] {
  const blocks = readFileSync(join(root, path), 'utf8').matchAll(/^```yaml\n(.*?)^```/gms);
  return [...blocks].flatMap(([, text = ''], index): readonly Example[] => {
    const namespace = `${basename(dirname(path)).replace('.', 'top')}-${basename(path, '.md').toLowerCase()}-${index}`;
    if (/^services:/m.test(text)) return [stackExample(namespace, convert(text, { variables }))];
    if (!/^apiVersion:/m.test(text) || notObjects.test(text)) return [];
    return [[namespace, parseManifests(path, text).map(({ object }) => object)]];
  });
}

test('a fork of a settled cluster with all examples of the repository writes nothing', async () => {
  const find = (...patterns: string[]): readonly string[] => globSync(patterns, { cwd: root }).sort();
  const monitoring = await loadManifests({ kustomize: join(root, 'deploy/monitoring') }, () => undefined);
  expect(monitoring.errors).toEqual([]);
  const examples: readonly Example[] = [
    ['monitoring', monitoring.manifests.map(({ object }) => object)],
    ...find('docker-compose.yml', 'packages/compose/test/files/*.{yaml,json}').map(composeExample),
    ...find('README.md', 'docs/{start,applications,operations,reference}/*.md')
      // The recipes are parts of a file, which test/manual/recipes.test.ts completes and deploys.
      .filter((path) => basename(path) !== 'recipes.md')
      .flatMap(pageExamples),
  ];
  expect(examples.length).toBeGreaterThan(50);
  const { openSimulatedCluster } = await loadForks();
  const topology = { dataCenters: 2, nodesPerDataCenter: 3, servers: 1, demo: false };
  await using cluster = await openSimulatedCluster(topology, Date.UTC(2026, 0, 1, 0, 1));
  const namespaces = ['shop', ...examples.map(([name]) => name)];
  await applyAll(
    cluster,
    'default',
    namespaces.map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
  );
  for (const [namespace, objects] of examples) await applyAll(cluster, namespace, objects);
  // Rollouts that cannot finish exceed their progress deadline after ten minutes.
  await cluster.world.runFor(15 * 60_000);
  const pods = cluster.core.cache.of(resources.pods).list();
  expect(pods.filter(({ status }) => status?.phase === 'Running').length).toBeGreaterThan(50);
  expect(await writesAtRest(await stateOf(cluster))).toEqual([]);
});
