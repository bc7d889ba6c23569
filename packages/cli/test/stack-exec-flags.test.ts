import { Command } from 'commander';
import { expect, test } from 'vitest';
import { stackServiceCommands } from '../src/commands/stack-service-commands.ts';
import type { StackContext } from '../src/stack/stack-context.ts';

test.each([
  ['exec tool web ls -n team', /^forbidden.*put -n NAMESPACE before the service$/],
  ['run tool web --namespace=team', /^forbidden.*put -n NAMESPACE before the service$/],
  ['exec tool -n team web ls -n', /^forbidden$/],
])('without access to the stack, %s fails with %s', async (words, message) => {
  const client = { json: () => Promise.reject(new Error('forbidden')) };
  const context: object = { client, namespace: 'tool', stack: 'tool' };
  const stack = new Command().enablePositionalOptions();
  stackServiceCommands(stack, async (_name, _flags, work) => {
    await work(context as StackContext);
  });
  await expect(stack.parseAsync(words.split(' '), { from: 'user' })).rejects.toThrow(message);
});
