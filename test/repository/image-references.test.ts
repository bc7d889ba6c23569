import { expect, test } from 'vitest';
import { readCode, sourceFiles } from './source-tree.ts';

const parser = 'packages/api/src/core/v1/image-reference.ts';
/** The usual ways to find the tag or the digest in a name, or to append a digest. */
const ownSplitting = /'@'|[iI]ndexOf\(':'\)|\[\^:\/|\[\^\/:|\[\^@|\[:@\]|@sha256|\}@[$`]|(?<!\?):latest/;
/** These lines split something else. */
const others = /[aA]ddress|listen|zone|contentKey|scope\.|= text\./;

test('only the parser splits and joins image references', () => {
  const lines = sourceFiles()
    .filter((file) => /^packages\/[^/]+\/src\/.*\.tsx?$/.test(file) && file !== parser)
    .map((file) => ({ file, code: readCode(file) }))
    .filter(({ code }) => /image/i.test(code))
    .flatMap(({ code, file }) =>
      code.split('\n').flatMap((line) => (ownSplitting.test(line) && !others.test(line) ? `${file}: ${line}` : [])),
    );
  expect(lines).toEqual([]);
  expect(readCode(parser)).toMatch(ownSplitting);
});
