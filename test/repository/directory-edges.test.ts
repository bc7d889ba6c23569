import { readdirSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { readSource, root, sourceFiles } from './source-tree.ts';

const files = sourceFiles().filter((file) => /\.tsx?$/.test(file));

/** For each top-level entry of `src`, the other entries that it imports, each with one file that does so. Type imports count. */
function importsByDirectory(src: string): ReadonlyMap<string, ReadonlyMap<string, string>> {
  const entryOf = (path: string): string => relative(src, path).split('/')[0] ?? '';
  const edges = new Map<string, Map<string, string>>();
  for (const file of files.filter((each) => each.startsWith(`${src}/`))) {
    const targets = edges.get(entryOf(file)) ?? new Map<string, string>();
    edges.set(entryOf(file), targets);
    for (const [, path = ''] of readSource(file).matchAll(/(?:from\s+|import\(\s*)'(\.[^']+)'/g))
      targets.set(entryOf(join(dirname(file), path)), `${file} imports ${path}`);
    targets.delete(entryOf(file));
  }
  return edges;
}

/** The imports that form one cycle, or an empty list if there is no cycle. */
function findCycle(edges: ReadonlyMap<string, ReadonlyMap<string, string>>): readonly string[] {
  const acyclic = new Set<string>();
  const visit = (path: readonly string[], imports: readonly string[]): readonly string[] => {
    const current = path.at(-1) ?? '';
    for (const [target, reason] of edges.get(current) ?? []) {
      if (path.includes(target)) return [...imports.slice(path.indexOf(target)), reason];
      const cycle = acyclic.has(target) ? [] : visit([...path, target], [...imports, reason]);
      if (cycle.length > 0) return cycle;
    }
    acyclic.add(current);
    return [];
  };
  return [...edges.keys()].map((start) => visit([start], [])).find((cycle) => cycle.length > 0) ?? [];
}

test.each(readdirSync(`${root}packages`))('the directories of %s import each other without a cycle', (name) => {
  expect(findCycle(importsByDirectory(`packages/${name}/src`))).toEqual([]);
});

/** The subjects of the route compiler. Each may import those of the rows above it, but none of its own row. */
const routeLayers = [
  ['inputs', 'annotations'],
  ['certificates', 'middleware', 'nginx'],
  ['entrances'],
  ['traefik'],
  ['gateway', 'ingress'],
  ['table'],
  ['status'],
];

test('the subjects of the route compiler import only lower layers', () => {
  const layerOf = (name: string): number => routeLayers.findIndex((layer) => layer.includes(name));
  const edges = importsByDirectory('packages/controllers/src/routes');
  expect([...edges.keys()].sort()).toEqual(routeLayers.flat().sort());
  const upward = [...edges].flatMap(([name, targets]) =>
    [...targets].filter(([target]) => layerOf(target) >= layerOf(name)).map(([, reason]) => reason),
  );
  expect(upward).toEqual([]);
});
