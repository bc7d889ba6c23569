import { agentUsage } from '@berth/node-agent';
import { expect, test } from 'vitest';
import { readSource } from './source-tree.ts';

test('the agent takes the flags that its usage names, and no others', () => {
  const options =
    /options: \{([\s\S]*?)\n {6}\},/.exec(readSource('packages/node-agent/src/agent-flags.ts'))?.[1] ?? '';
  const accepted = [...options.matchAll(/^ {8}'?([a-z-]+)'?: \{/gm)].map(([, name]) => name);
  const named = [...agentUsage.matchAll(/(?<=^ {2}.*)--([a-z-]+)/gm)].map(([, name]) => name);
  expect([...new Set(named)].sort()).toEqual(accepted.sort());
});
