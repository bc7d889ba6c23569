import { agentFlags, agentUsage } from '@berth/node-agent';
import { expect, test } from 'vitest';

test('the help text of the agent lists exactly the flags that it accepts', () => {
  const listed = [...agentUsage.matchAll(/^ {2}--([a-z-]+)/gm)].map(([, name]) => name);
  expect(listed.sort()).toEqual(Object.keys(agentFlags).sort());
});
