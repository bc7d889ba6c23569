import { test } from 'vitest';
import { expectCompletions } from './typing-session.ts';

test('bash completes commands, flags and files, and inserts names as text', async () => {
  await expectCompletions(['bash', '--norc', '-i'], 'source <(berth completion bash)');
});
