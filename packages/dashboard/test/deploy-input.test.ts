import { expect, test } from 'vitest';
import { chosenStack } from '../src/page/model/deploy-input.ts';

const nameIn = (text: string): string | undefined => /name: (\w+)/.exec(text)?.[1];

test.each([
  ['name: blog', undefined, 'blog'],
  ['name: blog # edited', { name: 'blog-staging', text: 'name: blog' }, 'blog-staging'],
  ['no name', { name: 'blog', text: 'name: wiki' }, 'blog'],
  ['name: wiki', { name: 'wiki', text: 'name: blog' }, 'wiki'],
])('the file %j with the entry %j is the stack %s', (text, entered, name) => {
  expect(chosenStack(text, entered, nameIn)).toEqual({ name });
});

test('a name that was entered for one file is not used for a file of another stack', () => {
  const { fault } = chosenStack('name: wiki', { name: 'blog', text: 'name: blog' }, nameIn);
  expect(fault).toContain('this file has the name wiki');
});
