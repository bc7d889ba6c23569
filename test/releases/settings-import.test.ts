// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are Compose's references.
// Importing the environment files of a project and deleting them never changes the converted stack.
import { rmSync } from 'node:fs';
import { objectsIn, storedSettings } from '@berth/stack';
import { randomCases } from '@berth/testing';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { importVariables, useFiles } from '../../packages/cli/src/stack/stack-env.ts';
import { readStack } from '../../packages/cli/src/stack/stack-project.ts';
import { Checkouts } from './checkouts.ts';

const names = fc.constantFrom('A', 'B', 'C', 'D');
/** The shell has only FROM_SHELL, because stored values precede it on purpose. */
const references = fc
  .tuple(fc.oneof(names, fc.constantFrom('FROM_SHELL', 'UNSET')), fc.constantFrom('$@', '${@}', '${@:-no}', '${@+yes}'))
  .map(([name, form]) => form.replace('@', name));
const texts = fc
  .array(fc.oneof(references, fc.constantFrom('x', '1', ' ', ' #', '$$', 'ä', '=', '\\n')), { maxLength: 3 })
  .map((parts) => parts.join(''));
const lines = fc.oneof(
  {
    weight: 6,
    arbitrary: fc
      .tuple(names, fc.constantFrom('', "'", '"'), texts)
      .map(([name, quote, text]) => `${name}=${quote}${text}${quote}`),
  },
  names.map((name) => `export ${name}="two\nlines" # note`),
  fc.constantFrom('', '# comment', 'FROM_SHELL', 'A'),
);
const envTexts = fc
  .tuple(
    fc.constantFrom('', '', '\ufeff'),
    fc.array(lines, { maxLength: 5 }),
    fc.constantFrom('\n', '\r\n'),
    fc.boolean(),
  )
  .map(([mark, all, end, hasEnd]) => mark + all.join(end) + (hasEnd ? end : ''));

const paths = ['.env', 'web.env', 'api/.env', 'mounted.env', 'part/.env'] as const;
const envFiles = fc
  .subarray(['.env', 'web.env', 'api/.env'])
  .chain((chosen) =>
    fc.tuple(
      ...chosen.map((path) =>
        fc.constantFrom<unknown>(path, path, `./${path}`, { path, required: false }, { path, format: 'raw' }),
      ),
    ),
  );
const services = fc
  .record({
    env_file: envFiles,
    environment: fc.dictionary(names, fc.option(texts), { maxKeys: 2, noNullPrototype: true }),
    command: fc.array(references, { maxLength: 2 }),
    volumes: fc.subarray(['./.env:/app/.env:ro', './mounted.env:/etc/mounted:ro']),
  })
  .map((service) => ({ image: 'web:1', restart: 'always', ...service }));
const projects = fc.record({
  web: services,
  db: services,
  included: references,
  contents: fc.tuple(...paths.map(() => envTexts)),
  order: fc.shuffledSubarray([...paths], { minLength: paths.length }),
  directory: fc.constantFrom('', 'deploy/'),
});

test('importing and deleting the environment files of a project changes nothing', async () => {
  const team = await Checkouts.open();
  vi.stubEnv('FROM_SHELL', 'shell');
  let [count, compared] = [0, 0];
  const property = fc.property(projects, async ({ contents, db, directory, included, order, web }) => {
    const context = { ...team.user.context, stack: `shop${++count}` };
    const project = { include: ['part/compose.yaml'], services: { web, db } };
    const files = {
      'compose.yaml': project,
      'part/compose.yaml': { services: { part: { image: 'part:1', restart: 'always', command: [included] } } },
      ...Object.fromEntries(paths.map((path, index) => [path, contents[index] ?? ''])),
    };
    team.enter(`${count}/${directory}`, files);
    team.enter(`${count}`, { '.git/HEAD': '' });
    const composeFile = [`${directory}compose.yaml`];
    const convert = async () => {
      const options = { hasLocalNodes: false, settings: (await storedSettings(context))?.settings };
      const stack = await readStack('shop', { composeFile }, context.terminal, options);
      return stack && objectsIn(stack);
    };
    team.user.reset();
    const before = await convert();
    if (before === undefined) return;
    await useFiles(context, { files: composeFile, profiles: undefined });
    // Nothing reads the others, so an import would make them project files.
    const isRead = (path: string) => /^(?:part\/)?\.env$/.test(path) || JSON.stringify(project).includes(path);
    for (const path of order.filter(isRead)) await importVariables(context, directory + path);
    for (const path of order) rmSync(directory + path);
    expect(await convert(), team.user.output).toEqual(before);
    compared++;
  });
  await fc.assert(property, { numRuns: randomCases(400) });
  expect(compared).toBeGreaterThan(count / 3);
});
