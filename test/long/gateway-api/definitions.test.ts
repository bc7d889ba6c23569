import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { CustomResourceDefinition } from '@berth/api';
import { gatewayDefinitions } from '@berth/api/ingress';
import { expect, test } from 'vitest';
import { apiModule, moduleDirectory, readYamlFile } from './go-modules.ts';

/** Berth has its own descriptions and validation rules. Patterns are checked through the conformance suite. */
const ownKeywords = ['description', 'x-kubernetes-validations', 'pattern', 'oneOf'];

interface Schema {
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly items?: Schema;
  readonly additionalProperties?: Schema;
}

/** One line for each keyword of each field, so that a difference names its field. */
function linesOf(
  { additionalProperties, items, properties = {}, ...keywords }: Schema,
  path: string,
): readonly string[] {
  const own = Object.entries(keywords).filter(
    ([name, value]) =>
      !ownKeywords.includes(name) &&
      !(name === 'x-kubernetes-list-type' && value === 'atomic') &&
      !(/^min(?:Length|Items)$/.test(name) && value === 0),
  );
  return [
    ...own.map(
      ([name, value]) =>
        `${path} ${name}=${JSON.stringify(/^(?:enum|required)$/.test(name) ? (value as string[]).toSorted() : value)}`,
    ),
    ...Object.entries({ ...properties, '[]': items, '*': additionalProperties }).flatMap(([name, part]) =>
      part === undefined ? [] : linesOf(part, `${path}.${name}`),
    ),
  ];
}

function outlineOf({ spec: { names, scope, versions } }: CustomResourceDefinition): readonly string[] {
  return versions
    .filter(({ served }) => served)
    .flatMap(({ name, schema, storage, subresources }) => [
      `${names.kind} ${name} ${[names.plural, names.shortNames, scope, storage, subresources?.status !== undefined]}`,
      ...linesOf(schema?.openAPIV3Schema as Schema, `${names.kind} ${name}`),
    ]);
}

test('the built-in definitions have the versions, fields, limits and defaults of the standard channel', async () => {
  const directory = join(await moduleDirectory(apiModule), 'config/crd/standard');
  const files = readdirSync(directory).filter((name) => !name.includes('_vap_'));
  const published = new Set(files.flatMap((name) => outlineOf(readYamlFile(join(directory, name)))));
  const builtIn = new Set(gatewayDefinitions.flatMap(outlineOf));
  expect(published.size).toBeGreaterThan(1_000);
  expect({ missing: [...published.difference(builtIn)], extra: [...builtIn.difference(published)] }).toEqual({
    missing: [],
    extra: [],
  });
});
